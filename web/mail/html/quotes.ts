/**
 * Finds the quoted history at the end of a reply. Only a quote that ends the message is folded, so an answer between or below
 * quotes is never hidden. A message with no text of its own, and a forward, are not folded.
 */

const quoteSelector = 'blockquote[type=cite], blockquote.gmail_quote, .gmail_quote > blockquote, .yahoo_quoted';
/** Outlook does not enclose a quote: everything after its header is quoted. */
const headerSelector =
  '#divRplyFwdMsg, .OutlookMessageHeader, .original-message, div[style*="border-top-color:rgb(225, 225, 225)"], div[style*="border-top-color:rgb(181, 196, 223)"]';
const signatureSelector = '.gmail_signature, .gmail_signature_prefix, .moz-signature, .text-signature';
const forwardSubject = /^\s*(?:\[[^\]]{0,40}\]\s*)?(?:fwd?|wg|tr|rv|enc|vb|vl|doorst|转发|轉寄)\s*[:：]/i;
const forwardLine = /forwarded message|weitergeleitete nachricht|message transféré|mensaje reenviado/i;
/** Answers that are typed into Outlook's quote cannot be told from it, but their authors announce them. */
const announcesAnswers = /\b(?:below|in-?line|in (?:red|blue|green|bold)|unten|ci-dessous|abajo)\b/i;
const attributionCharactersMax = 300;

/** The siblings on one side of `node` and of each of its ancestors, nearest first. */
function beside(node: Node, root: Node, side: 'previousSibling' | 'nextSibling'): ChildNode[] {
  const nodes: ChildNode[] = [];
  for (let at: Node | null = node; at && at !== root; at = at.parentNode)
    for (let sibling = at[side]; sibling; sibling = sibling[side]) nodes.push(sibling);
  return nodes;
}

const textOf = (node: Node): string => node.textContent?.trim() ?? '';
const isElement = (node: Node): node is Element => node.nodeType === Node.ELEMENT_NODE;
const hasContent = (node: Node): boolean =>
  textOf(node) !== '' || (isElement(node) && (node.localName === 'img' || node.querySelector('img') !== null));

function isSignature(node: Node): boolean {
  if (!isElement(node)) return false;
  const length = (nodes: Node[]): number => nodes.map(textOf).join('').replace(/[\s-]/g, '').length;
  const inner = [...node.querySelectorAll(signatureSelector)].filter(
    (each) => !each.parentElement?.closest(signatureSelector),
  );
  return node.matches(signatureSelector) || (inner.length > 0 && length(inner) === length([node]));
}

function quoteStart(root: Element): Node | null {
  const header = root.querySelector(headerSelector);
  if (header !== null && header.closest(quoteSelector) === null) {
    const isAnnounced = beside(header, root, 'previousSibling').some((node) => announcesAnswers.test(textOf(node)));
    if (isAnnounced || textOf(header) === '') return null;
    return header.previousElementSibling?.localName === 'hr' ? header.previousElementSibling : header;
  }
  const quotes = [...root.querySelectorAll(quoteSelector)].filter(
    (each) => !each.parentElement?.closest(quoteSelector),
  );
  const last = quotes.at(-1);
  if (!last || beside(last, root, 'nextSibling').some((node) => hasContent(node) && !isSignature(node))) return null;
  // The text before a later quote is an answer, even if it ends with a colon.
  if (quotes.length > 1 && !/^On .*wrote:$/s.test(textOf(quotes.at(-2)!))) return last;
  const first = quotes.length === 2 && !hasBetween(quotes[0]!, last, root) ? quotes[0]! : last;
  const line = beside(first, root, 'previousSibling').find(hasContent);
  return line !== undefined && isAttribution(line) ? line : first;
}

const hasBetween = (first: Node, last: Node, root: Node): boolean =>
  beside(last, root, 'previousSibling').find(hasContent)?.contains(first) !== true;

/** "On 3 May 2026, Ann wrote:" in any language has a date or an address, and ends with a colon. */
function isAttribution(node: Node): boolean {
  const text = textOf(node);
  if (isElement(node) && node.matches('.gmail_attr')) return true;
  const isOneLine = !isElement(node) || node.querySelectorAll('br, div, p').length < 2;
  return isOneLine && text.length < attributionCharactersMax && /[:：]$/.test(text) && /@|\d:\d\d|20\d\d/.test(text);
}

/** Returns a function that folds or unfolds the quote, or null if there is nothing to fold. */
export function findQuote(root: Element, subject: string | null): ((isFolded: boolean) => void) | null {
  const start = forwardSubject.test(subject ?? '') ? null : quoteStart(root);
  if (start === null) return null;
  const own = beside(start, root, 'previousSibling').filter(hasContent);
  const quoted = [start as ChildNode, ...beside(start, root, 'nextSibling')];
  if (own.length === 0 || forwardLine.test(textOf(own[0]!).slice(-100) + textOf(start).slice(0, 100))) return null;
  // The empty lines above the quote go with it.
  const before = beside(start, root, 'previousSibling');
  const places = [...before.slice(0, before.indexOf(own[0]!)).reverse(), ...quoted].map((node) => ({
    node,
    mark: root.ownerDocument.createTextNode(''),
  }));
  return (isFolded) => {
    for (const { node, mark } of places) (isFolded ? node : mark).replaceWith(isFolded ? mark : node);
  };
}
