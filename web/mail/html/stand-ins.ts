/**
 * Saves what the sanitiser would lose. An element that it removes is replaced by a harmless one with the same text and style, and an
 * id that it removes is renamed. This runs before the sanitiser, which judges the result like any other HTML.
 */

/** A browser shows no text of these. */
const unshown =
  'head, script, style, title, meta, link, basefont, iframe, noembed, noframes, datalist, dialog:not([open]), source, param, [hidden]';
const blockTag = /^(?:main|nav|form|fieldset|legend|hgroup|search|dialog|marquee)$/;
const preformattedTag = /^(?:textarea|xmp|listing|plaintext)$/;
const keptAttributes = ['style', 'class', 'id', 'dir', 'lang', 'title', 'align'];

const form = document.createElement('form');

/** An id or a name such as "title" or "links" could hide a property of a document or a form. */
export const safeId = (id: string): string => (id in document || id in form ? `mail-${id}` : id);

function textOfInput(input: HTMLInputElement): string {
  if (input.type === 'checkbox' || input.type === 'radio') return input.checked ? '☑' : '☐';
  if (input.type === 'image') return input.alt;
  return input.type === 'hidden' || input.type === 'password' ? '' : input.value || input.placeholder;
}

/** The text of an element whose children cannot be kept, or null. */
function textInPlaceOf(element: Element): string | null {
  const joined = (some: Iterable<Element>): string => Array.from(some, (each) => each.textContent).join(' ');
  switch (element.localName) {
    case 'input':
      return textOfInput(element as HTMLInputElement);
    case 'select':
      return joined(element.querySelectorAll('option:checked'));
    case 'svg':
      return joined(element.querySelectorAll('text:not(text *)'));
    case 'math':
      // Without its layout a formula would read as another one, so its source is better.
      return element.getAttribute('alttext') ?? (element.querySelector('annotation') ?? element).textContent;
    default:
      return null;
  }
}

function standInFor(element: Element): HTMLElement {
  const tag = element.localName;
  const standIn = element.ownerDocument.createElement(
    blockTag.test(tag) ? 'div' : preformattedTag.test(tag) ? 'pre' : 'span',
  );
  standIn.setAttribute('data-tag', tag);
  for (const name of keptAttributes)
    if (element.hasAttribute(name)) standIn.setAttribute(name, element.getAttribute(name)!);

  const text = textInPlaceOf(element);
  if (text !== null) standIn.append(text);
  else while (element.firstChild) standIn.append(element.firstChild);
  return standIn;
}

const smileys: Readonly<Record<string, string>> = { J: '🙂', K: '😐', L: '🙁' };

/** Outlook writes a smiley as a letter in a font that most devices lack. */
function replaceSmileys(root: HTMLElement): void {
  for (const element of root.querySelectorAll('span[style*=wingdings i], font[face=wingdings i]')) {
    const style = element.getAttribute('style') ?? '';
    if (element.localName === 'span' && !/(?:^|[;\s])font-family:[\s"']*wingdings(?! \d)/i.test(style)) continue;

    for (const node of element.childNodes)
      if (node.nodeType === Node.TEXT_NODE && !/[^JKL\s]/.test(node.nodeValue!))
        node.nodeValue = node.nodeValue!.replace(/[JKL]/g, (letter) => smileys[letter]!);
  }
}

/** Returns the function that makes a selector match what it matched before. */
export function placeStandIns(root: HTMLElement, allowedTags: ReadonlySet<string>): (selector: string) => string {
  // Forms come last, because until then the names of their controls can hide their methods.
  for (const kind of [':not(form)', 'form']) {
    for (const element of root.querySelectorAll(`${kind}:is([id], [name])`)) {
      const name = element.getAttribute('name');
      if (element.id !== safeId(element.id)) element.id = safeId(element.id);
      if (element.localName === 'a' && name !== null) element.setAttribute('name', safeId(name));
      else if (element.localName !== 'map') element.removeAttribute('name');
    }
  }

  replaceSmileys(root);

  const replaced = new Set<string>();
  for (const element of root.querySelectorAll('body *')) {
    const tag = element.localName;
    // A tag with a colon, such as Word's o:p, means nothing to a browser.
    if (allowedTags.has(tag) || tag.includes(':') || !element.isConnected || element.matches(unshown)) continue;
    element.replaceWith(standInFor(element));
    replaced.add(tag);
  }

  return (selector) =>
    selector.replace(/"[^"]*"|[#.:[]?(?:[\w-]|\\.)+/g, (word) => {
      if (word.startsWith('#')) return `#${safeId(word.slice(1))}`;
      return replaced.has(word) ? `[data-tag=${word}]` : word;
    });
}
