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
}

export const firstLimits: Limits = { characters: 2_000_000, nodes: 40_000 };
/** For a user who has asked for the whole message. */
export const wholeLimits: Limits = { characters: 20_000_000, nodes: 400_000 };

const depthMax = 300;
const attributesMax = 200;
const tagsPerPiece = 100;

/** Even in an inert document, a base element is checked against the policy and logged. `basefont` has no effect. */
export const withoutBase = (html: string): string => html.replace(/<base(?=[\s/>])/gi, '<basefont');

function isTooDeep(node: Node | null): boolean {
  for (let depth = 0; node; node = node.parentNode) if (++depth > depthMax) return true;
  return false;
}

/** The result is not sanitised. */
export function parseHtml(realm: Window, html: string, limits: Limits): { root: HTMLElement; isCut: boolean } {
  // The content of a template would escape the observer. That of an audio element is as invisible.
  const text = withoutBase(html.slice(0, limits.characters)).replace(/(?<=<\/?)template(?=[\s/>])/gi, 'audio');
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
      if (attributes > attributesMax) node.parentNode?.removeChild(node);
      isTooLarge ||= attributes > attributesMax;
    }
    isTooLarge ||= nodes > limits.nodes || isTooDeep(added.at(-1) ?? null);
  }
  observer.disconnect();
  close();
  return { root: find('html')!, isCut: isTooLarge || html.length > limits.characters };
}
