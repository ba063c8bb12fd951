/**
 * Splits HTML into visible text, hidden text and links, in one pass and in linear time.
 *
 * Only `style` attributes count. Text that a style sheet or its colour hides is taken as visible.
 */
import { after, endOfTag, hiddenEnds, separating, withoutReferences } from '../../../mail/mime/html-text.ts';

interface Anchor {
  readonly href: string;
  text: string;
}

interface HtmlView {
  /** Text within `blockquote` is on lines that begin with `>`. */
  text: string;
  hiddenText: string;
  readonly anchors: Anchor[];
}

interface OpenElement {
  readonly name: string;
  readonly isHidden: boolean;
  /** Unlike `isHidden`, an inner element can undo this. Layout tables often have a font size of 0. */
  readonly isTiny: boolean;
  readonly isQuoted: boolean;
}

const depthMax = 200;
/** An end tag also closes up to this many elements that were left open. */
const unclosedMax = 8;
const outside: OpenElement = { name: '', isHidden: false, isTiny: false, isQuoted: false };

const voidElements: ReadonlySet<string> = new Set('area base br col hr img input link meta source wbr'.split(' '));
const tagStart = /<(?:[!?]|\/?[a-z][a-z\d:-]*)/iy;
const hidingStyle =
  /display: ?none|visibility: ?hidden|opacity: ?0(?![.\d])|(?:left|top|indent): ?-\d{4}|scale\(0\)|clip: ?rect\(0|clip-path: ?(?:inset\(100|circle\(0)/i;
const noRoom = /(?<!line-|min-|border-)(?:height|width): ?(?:0(?![.\d])|1px)/i;
const clipped = /overflow: ?hidden/i;
const fontSize = /font(?:-size)?:/i;
const tinyFont = /font-size: ?(?:0(?![.\d])|[01](?:\.\d{1,9})?p[xt])/i;
const hrefAttribute = /[\s"'/]href\s*=\s*(?:"([^"]*)|'([^']*)|([^\s>]*))/i;

export function viewHtml(html: string): HtmlView {
  const view: HtmlView = { text: '', hiddenText: '', anchors: [] };
  const open: OpenElement[] = [];
  let current = outside;
  let anchor: Anchor | null = null;
  let isNewLine = false;
  let textFrom = 0;

  const addText = (to: number): void => {
    if (to === textFrom) return;
    const source = html.slice(textFrom, to);
    if (isNewLine && source.trim() === '') return;
    const text = withoutReferences(source.includes('\n') ? source.replace(/[\r\n]\s*/g, ' ') : source);
    if (current.isHidden || current.isTiny) {
      view.hiddenText += ` ${text}`;
      return;
    }

    if (isNewLine) view.text += current.isQuoted ? '\n> ' : '\n';
    isNewLine = false;
    view.text += text;
    if (anchor !== null) anchor.text += text;
  };

  for (let at = html.indexOf('<'); at >= 0; at = html.indexOf('<', Math.max(at + 1, textFrom))) {
    tagStart.lastIndex = at;
    if (!tagStart.test(html)) continue;
    addText(at);

    const nameEnd = tagStart.lastIndex;
    const isEndTag = html[at + 1] === '/';
    const name = html.slice(at + (isEndTag ? 2 : 1), nameEnd).toLowerCase();
    const skippedTo =
      name === '!' && html.startsWith('--', nameEnd) ? /--!?>/g : isEndTag ? undefined : hiddenEnds.get(name);
    textFrom = skippedTo === undefined ? endOfTag(html, nameEnd) : after(html, skippedTo, nameEnd);
    if (skippedTo !== undefined || name === '!' || name === '?') continue;

    const attributes = html.slice(nameEnd, textFrom);
    const before = current;
    if (isEndTag) close(open, name);
    else if (!voidElements.has(name) && open.length < depthMax) open.push(opened(current, name, attributes));
    current = open.at(-1) ?? outside;
    isNewLine ||= !before.isHidden && !current.isHidden && separating.has(name);

    if (name !== 'a' && name !== 'area') continue;
    const href = isEndTag ? undefined : hrefAttribute.exec(attributes)?.slice(1).join('');
    const link = href === undefined ? null : { href: withoutReferences(href, 'decodeHTMLAttribute').trim(), text: '' };
    if (link !== null) view.anchors.push(link);
    if (name === 'a') anchor = link;
  }
  addText(html.length);
  return view;
}

function opened(parent: OpenElement, name: string, attributes: string): OpenElement {
  const mayHaveStyle = attributes.includes(':');
  return {
    name,
    isHidden:
      parent.isHidden ||
      (mayHaveStyle && (hidingStyle.test(attributes) || (clipped.test(attributes) && noRoom.test(attributes)))),
    isTiny: mayHaveStyle && fontSize.test(attributes) ? tinyFont.test(attributes) : parent.isTiny,
    isQuoted: parent.isQuoted || name === 'blockquote',
  };
}

function close(open: OpenElement[], name: string): void {
  for (let at = open.length - 1; at >= Math.max(0, open.length - 1 - unclosedMax); at--) {
    if (open[at]!.name !== name) continue;
    while (open.length > at) open.pop();
    return;
  }
}
