/**
 * Finds the quoted history at the end of a reply. Only a quote that ends the message is folded, so an answer between or below
 * quotes is never hidden. A message with no text of its own, and a forward, are not folded.
 */
import { isForwardSubject } from '../subjects.ts';
import { innerLinks } from './links.ts';

const quoteSelector = 'blockquote[type=cite], blockquote.gmail_quote, .gmail_quote > blockquote, .yahoo_quoted';
/** Outlook does not enclose a quote: everything after its header is quoted. */
const headerSelector =
  '#divRplyFwdMsg, .OutlookMessageHeader, .original-message, div[style*="border-top-color:rgb(225, 225, 225)"], div[style*="border-top-color:rgb(181, 196, 223)"]';
const signatureSelector = '.gmail_signature, .gmail_signature_prefix, .moz-signature, .text-signature';
/** A newsletter can have the same line above a box. */
const headerStart =
  /^(?:-{2,}[^-]{5,40}-{2,}|[\s_*]*(?:from|von|de|da|van|från|fra|od|lähettäjä|feladó|kimden|от|від|από|מאת|من|发件人|寄件者|差出人|보낸 사람)\s?[:：])/i;
const forwardLine =
  /forwarded (?:message|by)|weitergeleitete|message (?:transféré|réexpédié)|reenviado|encaminhada|inoltrato|doorgestuurd|vidarebefordrat|videresendt|przekaz(?:yw)?an|пересылаемое|переадресованного|转发|転送/i;
/** Answers that are typed into Outlook's quote cannot be told from it, but their authors announce them. */
const announcesAnswers = /\b(?:below|in-?line|in (?:red|blue|green|bold)|unten|ci-dessous|abajo)\b/i;
/** Outlook can mark each such answer with its author's name, as in "[Ann] Yes". */
const markedAnswer = /^\[(?!EXT)\p{Lu}[\p{L} .]{1,30}\]/mu;
const redSelector =
  '[style^="color:red"], [style*=";color:red"], [style*="color:rgb(255, 0, 0)"], [color=red i], [color="#ff0000" i]';
const wroteWord =
  /@|wrote|writes|schrieb|écrit|escri[bt]|escreveu|scritto|schreef|skrev|kirjoitti|pisze|napi?sa|писал|пишет|写道/i;
const attributionCharactersMax = 300;
const signatureCharactersMax = 400;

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
  const text = textOf(node);
  if (!isElement(node) || text.length > signatureCharactersMax || /P\.?S\b/.test(text)) return false;
  const length = (nodes: Node[]): number => nodes.map(textOf).join('').replace(/[\s-]/g, '').length;
  const inner = [...node.querySelectorAll(signatureSelector)].filter(
    (each) => !each.parentElement?.closest(signatureSelector),
  );
  return node.matches(signatureSelector) || (inner.length > 0 && length(inner) === length([node]));
}

const isAnnounced = (quote: Element, root: Element): boolean =>
  beside(quote, root, 'previousSibling').some((node) => announcesAnswers.test(textOf(node)));

/** True if the text after an Outlook header shows signs of answers. */
function hasAnswers(header: Element, root: Element): boolean {
  const after = [header, ...beside(header, root, 'nextSibling').filter(isElement)];
  const all = (selector: string): Element[] =>
    after.flatMap((each) => (each.matches(selector) ? [each] : [...each.querySelectorAll(selector)]));
  if (!header.matches('.original-message'))
    return all(redSelector).some(hasContent) || all('p, li, b > i').some((each) => markedAnswer.test(textOf(each)));

  // Where plain text marks its quote with ">", the lines without the mark are the author's.
  const quoteAt = after.findIndex((each) => each.matches(quoteSelector));
  const isOwn = (each: Element): boolean => !each.matches(quoteSelector) && hasContent(each) && !isSignature(each);
  return (quoteAt >= 0 && after.slice(quoteAt).some(isOwn)) || after.some((each) => markedAnswer.test(textOf(each)));
}

function quoteStart(root: Element): Node | null {
  const header = [...root.querySelectorAll(headerSelector)].find((each) => headerStart.test(textOf(each)));
  if (header !== undefined && header.closest(quoteSelector) === null) {
    if (isAnnounced(header, root) || hasAnswers(header, root)) return null;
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
  if (isAnnounced(first, root)) return null;
  const line = beside(first, root, 'previousSibling').find(hasContent);
  return line !== undefined && isAttribution(line) ? line : first;
}

const hasBetween = (first: Node, last: Node, root: Node): boolean =>
  beside(last, root, 'previousSibling').find(hasContent)?.contains(first) !== true;

/** "On 3 May 2026, Ann wrote:" has a date or an address, and ends with a colon. A line above it is the author's own. */
function isAttribution(node: Node): boolean {
  const text = textOf(node);
  if (isElement(node) && node.matches('.gmail_attr')) return true;
  if (text.length >= attributionCharactersMax || !/[:：]$/.test(text)) return false;
  if (isElement(node) && node.matches('.mail-text *') && text.includes('\n'))
    return /^On .*20\d\d.*@.*\n.{0,2}wrote:$/.test(text);

  const breaks = isElement(node) ? [...node.querySelectorAll('br, div, p')] : [];
  const splits = (each: Element): boolean =>
    beside(each, node, 'previousSibling').some(hasContent) &&
    [each, ...beside(each, node, 'nextSibling')].some(hasContent);
  return breaks.length < 2 && !breaks.some(splits) && wroteWord.test(text) && /@|\d:\d\d|20\d\d/.test(text);
}

/** Returns a function that folds or unfolds the quote, or null if there is nothing to fold. */
export function findQuote(root: Element, subject: string | null): ((isFolded: boolean) => void) | null {
  const start = isForwardSubject(subject) ? null : quoteStart(root);
  if (start === null) return null;
  const own = beside(start, root, 'previousSibling').filter(hasContent);
  const quoted = [start as ChildNode, ...beside(start, root, 'nextSibling')];
  if (own.length === 0 || forwardLine.test(textOf(own[0]!).slice(-100) + textOf(start).slice(0, 100))) return null;
  const isQuoted = (node: Node): boolean =>
    node === start || (start.compareDocumentPosition(node) & Node.DOCUMENT_POSITION_FOLLOWING) !== 0;
  for (const [link, place] of innerLinks(root)) if (place && !isQuoted(link) && isQuoted(place)) return null;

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
