/**
 * Builds the quoted original of a reply or a forward.
 *
 * The recipient gets the quote in one document with the user's own words. So its style sheet is moved into the elements that it
 * selects, and every style that could reach beyond the quote is dropped.
 */
import { escapeHtml } from '../../common/safe-text.ts';
import type { Address, BodyPart, Message } from '../data/objects.ts';
import { type Draft, randomId } from '../drafts/draft.ts';
import { addressText } from '../format.ts';
import { sanitiseForQuote } from '../html/sanitise.ts';
import { sheetStyles } from '../html/sheet-styles.ts';
import { textOfPart } from '../html/text.ts';
import { isPicture } from '../read/files.ts';
import { words } from '../words.ts';
import { htmlOfText, quotedLine, quoteStyle, textOfNodes } from './convert.ts';

export type Quote = NonNullable<Draft['quote']>;

/** The draft for an attached message names no original. */
export const forwardsMessage = ({ original, quote }: Draft): boolean =>
  original?.keyword === '$forwarded' || quote?.text.startsWith(words.write.forwardLine) === true;

const keptProperty =
  /^(?:color|background-.+|font-.+|text-(?:align|decoration-.+|transform|wrap-mode)|line-height|letter-spacing|direction|vertical-align|white-space.*|word-break|overflow-.+|list-style-.+|(?:m(?:in|ax)-)?(?:width|height)|(?:margin|padding)-.+|border-(?!image).+|box-sizing|display|float|clear|table-layout|opacity|visibility)$/;
const mayBeNegative = /(?:^|[\s(,])-[\d.]|(?:calc|min|max|clamp)\(/;
/** It clips what overflows the quote. */
const clip = 'overflow:auto';

/** Returns the sanitised body as a div of an inert document. */
function confined(html: string): HTMLElement {
  const root = sanitiseForQuote(html);
  const styles = sheetStyles(root);
  const box = root.ownerDocument.createElement('div');
  const body = root.querySelector('body');
  if (body === null) return box;
  const [given, kept] = [document.createElement('div').style, document.createElement('div').style];
  const confine = (from: Element, to: HTMLElement, base = ''): void => {
    given.cssText = base + (styles.get(from) ?? '') + (from.getAttribute('style') ?? '');
    kept.cssText = '';
    for (const name of given) {
      const value = given.getPropertyValue(name);
      if (keptProperty.test(name) && !mayBeNegative.test(value)) kept.setProperty(name, value);
    }
    // The recipient's client has rules for its own classes and ids.
    for (const name of ['style', 'class', 'id']) to.removeAttribute(name);
    if (kept.length > 0) to.style.cssText = kept.cssText;
  };
  for (const element of body.querySelectorAll<HTMLElement>('*'))
    confine(element, element, element.matches('blockquote[type=cite]:not([style])') ? `${quoteStyle};` : '');
  confine(body, box, `background-color:${body.getAttribute('bgcolor')};color:${body.getAttribute('text')};`);
  if (body.dir || root.dir) box.dir = body.dir || root.dir;
  while (body.firstChild) box.append(body.firstChild);
  return box;
}

/** For the moment of sending, because a stored draft can hold any HTML. */
export function cleanQuote({ html, text }: Quote): Quote {
  const box = confined(html);
  const only =
    box.childNodes.length === 1 && box.firstChild!.nodeName === 'DIV' ? (box.firstChild as HTMLElement) : box;
  only.style.cssText = clip;
  return { html: only.outerHTML, text };
}

/** Unlike in the list, the zone is named: the recipient may live in another. */
const dateOf = ({ sentAt }: Message): string | null =>
  sentAt &&
  new Date(sentAt).toLocaleString(undefined, {
    day: 'numeric',
    month: 'short',
    year: 'numeric',
    hour: 'numeric',
    minute: '2-digit',
    timeZoneName: 'short',
  });

function introduction(message: Message, isForward: boolean): string[] {
  const { wrote, unknownAuthor, forwardLine, from, date, subject, fields } = words.write;
  const names = (addresses: readonly Address[] | null): string => (addresses ?? []).map(addressText).join(', ');
  const header = [
    [from, names(message.from)],
    [date, dateOf(message)],
    [subject, message.subject],
    [fields.to, names(message.to)],
    [fields.cc, names(message.cc)],
  ].flatMap(([name, value]) => (value ? `${name}: ${value}` : []));
  const lines = isForward
    ? [forwardLine, ...header, '']
    : [wrote(dateOf(message), names(message.from) || unknownAuthor)];
  return lines.map((line) => line.replace(/[\p{Cc}\u2028-\u202e\u2066-\u2069]/gu, ' '));
}

/** Returns the quote, and the parts that it shows with their Content-IDs. */
export function quoteOf(message: Message, isForward: boolean): { quote: Quote; shown: Map<BodyPart, string> } {
  const shown = new Map<BodyPart, string>();
  const parts = [...message.attachments, ...message.htmlBody];
  const pieces = message.htmlBody.map((part) => {
    if (isPicture(part)) {
      shown.set(part, part.cid ?? `${randomId()}@inline`);
      const source = escapeHtml(`cid:${shown.get(part)}`);
      return {
        html: `<div><img src="${source}" alt="${escapeHtml(part.name ?? '')}" style="max-width:100%"></div>`,
        text: '',
      };
    }
    if (part.type !== 'text/html') {
      const text = textOfPart(message, part).trimEnd();
      return { html: htmlOfText(text), text };
    }
    const box = confined(message.bodyValues[part.partId ?? '']?.value ?? '');
    for (const element of box.querySelectorAll('[src^="cid:"], [background^="cid:"]')) {
      const cid = (element.getAttribute('src') ?? element.getAttribute('background'))!.slice(4);
      const image = parts.find((each) => each.cid === cid);
      if (image && isPicture(image)) shown.set(image, cid);
    }
    // The text alternative of the original could say something that the user has not seen.
    return {
      html: box.outerHTML,
      text: textOfNodes(box)
        .replace(/\n(?: *\n){2,}/g, '\n\n')
        .trim(),
    };
  });
  const lines = introduction(message, isForward);
  const [html, text] = [pieces.map((piece) => piece.html).join(''), pieces.map((piece) => piece.text).join('\n')];
  const head = lines.map((line) => `<div>${escapeHtml(line) || '<br>'}</div>`).join('');
  const body = isForward
    ? `<div style="${clip}">${html}</div>`
    : `<blockquote type="cite" style="${quoteStyle};${clip}">${html}</blockquote>`;
  const quoted = isForward ? text : text.split('\n').map(quotedLine).join('\n');
  return { quote: { html: `<div><div><br></div>${head}${body}</div>`, text: `${lines.join('\n')}\n${quoted}` }, shown };
}
