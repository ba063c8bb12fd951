/**
 * Shows the control characters and bidirectional overrides in all text of a page as `\u….`, as the command line does.
 *
 * Isolating elements would not be enough, because a name is often part of a sentence. The values of fields stay as they are.
 */
import { type ComponentChildren, options } from 'preact';

const unsafeCharacters = /(?![\t\r\n])[\p{Cc}\u2028-\u202e\u2066-\u2069]/gu;

function escaped(children: ComponentChildren): ComponentChildren {
  if (Array.isArray(children)) return children.map(escaped);
  if (typeof children !== 'string') return children;
  return children.replace(unsafeCharacters, (found) => `\\u${found.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

export function escapeAllText(): void {
  options.vnode = ({ props }) => {
    // The props of a text node are its text.
    if (typeof props === 'object' && props.children !== undefined) props.children = escaped(props.children);
  };
}
