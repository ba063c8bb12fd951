/** Links to the manual, which the node serves at `/help`. A test checks that each target exists. */
import { type ComponentChildren, h, type VNode } from 'preact';

/**
 * Opens in a new tab, so that a form keeps what was typed.
 * @param target a file below `docs/`, with or without an anchor
 */
export const helpLink = (target: string, text: ComponentChildren): VNode<any> =>
  h('a', { href: `/help/${target.replace('.md', '')}`, target: '_blank' }, text);
