/**
 * Parses HTML into a document that loads and runs nothing, within limits.
 *
 * A few kilobytes of misnested tags can expand to millions of elements, and deep nesting takes quadratic time. The text does not
 * show either, so the browser's parser is fed in pieces and stopped when its output is too large.
 */

export interface Limits {
  readonly characters: number;
  /** Elements, texts and attributes. */
  readonly nodes: number;
  /** Visible text, which costs more to lay out than markup does. */
  readonly textCharacters: number;
}

export const firstLimits: Limits = { characters: 2_000_000, nodes: 25_000, textCharacters: 200_000 };
/** For a user who has asked for the whole message. */
export const wholeLimits: Limits = { characters: 20_000_000, nodes: 250_000, textCharacters: 5_000_000 };

const depthMax = 300;
const attributesMax = 200;
const tagsPerPiece = 100;

/** An element such as title takes all that follows as its content, unless it is closed. XML writers leave it open with `<title/>`. */
function withoutUnclosed(html: string): string {
  const tags = /<(\/?)(title|style|script|iframe|textarea)(?=[\s/>])/gi;
  const lastEnds = new Map<string, number>();
  for (const { 1: slash, 2: name, index } of html.matchAll(tags)) if (slash) lastEnds.set(name!.toLowerCase(), index);
  return html
    .replace(tags, (tag, _, name: string, at: number) =>
      at > (lastEnds.get(name.toLowerCase()) ?? -1) ? '<basefont' : tag,
    )
    .replace(/<title ?\/>/gi, '<basefont>');
}

/**
 * Renames what has an effect even in an inert document. Chromium loads a track there, and logs a base element and an event handler
 * as violations. A frameset would hide the text, and the content of a template would escape the limits. `basefont` does nothing,
 * and a hidden `audio` is dropped with its content.
 */
export function disarmed(html: string): string {
  const withoutHandlers = (tag: string): string =>
    tag.replace(/"[^"]*"|'[^']*'|(?<=[\s"'])on(?=[a-z]{3,30} ?=)/gi, (found) => (/^on/i.test(found) ? 'off' : found));
  return withoutUnclosed(html)
    .replace(/<(?:base|track|frameset)(?=[\s/>])/gi, '<basefont')
    .replace(/(?<=<\/?)template(?=[\s/>])/gi, 'audio hidden')
    .replace(/<[a-z][^<>]*/gi, withoutHandlers);
}

function isTooDeep(node: Node | null): boolean {
  for (let depth = 0; node; node = node.parentNode) if (++depth > depthMax) return true;
  return false;
}

/** Empties the text beyond the limit. Returns true if there was any. */
export function cutText(root: HTMLElement, { textCharacters }: Limits): boolean {
  const texts = document.createTreeWalker(root, NodeFilter.SHOW_TEXT);
  let left = textCharacters;
  for (let text = texts.nextNode(); text !== null; text = texts.nextNode()) {
    const value = text.nodeValue!;
    if (value.trim() === '') continue;
    if (value.length > left) text.nodeValue = value.slice(0, Math.max(left, 0));
    left -= value.length;
  }
  return left < 0;
}

/** The result is not sanitised. */
export function parseHtml(realm: Window, html: string, limits: Limits): { root: HTMLElement; isCut: boolean } {
  const text = disarmed(html.slice(0, limits.characters));
  const inert = realm.document.implementation.createHTMLDocument();
  // An element such as <img name="write"> hides the document's property of that name.
  const [write, close, find] = [inert.write.bind(inert), inert.close.bind(inert), inert.querySelector.bind(inert)];
  inert.open();
  const observer = new MutationObserver(() => undefined);
  observer.observe(inert, { childList: true, subtree: true });
  let [at, nodes, isTooLarge] = [0, 0, false];
  while (at < text.length && !isTooLarge) {
    let end = at;
    for (let tags = 0; tags < tagsPerPiece && end >= 0; tags++) end = text.indexOf('<', end + 1);
    write(text.slice(at, (at = end < 0 ? text.length : end)));
    const added = observer.takeRecords().flatMap((record) => [...record.addedNodes]);
    for (const node of added) {
      const attributes = (node as Element).attributes?.length || 0;
      nodes += 1 + attributes;
      // Each comment before the html element would make the next one slower.
      if (attributes > attributesMax || node.nodeType === Node.COMMENT_NODE) node.parentNode?.removeChild(node);
      isTooLarge ||= attributes > attributesMax;
    }
    isTooLarge ||= nodes > limits.nodes || isTooDeep(added.at(-1) ?? null);
  }
  observer.disconnect();
  close();
  return { root: find('html')!, isCut: isTooLarge || html.length > limits.characters };
}
