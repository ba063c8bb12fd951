/**
 * Writes a pasted tree as plain HTML. It keeps structure, borders and emphasis, and takes the font of the user's own text.
 *
 * Emphasis becomes tags around each text, because the toolbar knows only those, and the editor drops the first paragraph's element.
 * No text gets a colour that would hide it.
 */
import { escapeHtml } from '../../common/safe-text.ts';
import { listTypes } from '../html/list-marks.ts';

export type StyleOf = (element: Element) => CSSStyleDeclaration;

/** What a text inherits. A colour is `#rrggbb`, or empty. */
interface Look {
  readonly tags: readonly string[];
  readonly ink: string;
  readonly fill: string;
  readonly highlight: string;
  readonly keepsSpaces: boolean;
}

/** The tag, the elements that imply it, its property, and the values that turn it on and off. */
const emphases = [
  ['b', /^(?:b|strong)$/, 'font-weight', /bold|[6-9]\d\d/, /normal|[1-5]\d\d/],
  ['i', /^(?:i|em|cite)$/, 'font-style', /italic|oblique/, /normal/],
  ['u', /^u$/, 'text-decoration-line', /underline/, null],
  ['s', /^(?:s|strike|del)$/, 'text-decoration-line', /line-through/, null],
  ['sub', /^sub$/, 'vertical-align', /sub/, null],
  ['sup', /^sup$/, 'vertical-align', /super/, null],
] as const;
const keptTag =
  /^(?:a|bdi|blockquote|[bh]r|caption|code|d[dlt]|div|h[1-6]|img|li|[ou]l|p|pre|table|t[dhrt]|tbody|tfoot|thead)$/;
const otherBlock = /^(?:address|article|aside|center|figcaption|figure|footer|header|section|summary)$/;
const keptAttribute =
  /^(?:align|alt|border|cell(?:padd|spac)ing|(?:col|row)span|data-(?:cid|remote-src)|dir|href|src|start|type|valign|width)$/;
const contrastMin = 60;

const channelsOf = (colour: string): number[] => [1, 3, 5].map((at) => Number.parseInt(colour.slice(at, at + 2), 16));
const isGrey = (colour: string): boolean => Math.max(...channelsOf(colour)) - Math.min(...channelsOf(colour)) < 24;

function brightnessOf(colour: string): number {
  const [red = 0, green = 0, blue = 0] = channelsOf(colour);
  return 0.3 * red + 0.59 * green + 0.11 * blue;
}

/** Without a background, greys are left to the reader's theme. */
function readableInk(ink: string, paper: string): string {
  const isReadable = ink !== '' && Math.abs(brightnessOf(ink) - brightnessOf(paper || '#ffffff')) >= contrastMin;
  if (paper === '') return isReadable && !isGrey(ink) ? ink : '';
  if (isReadable) return ink;
  return brightnessOf(paper) < 128 ? '#ffffff' : '#000000';
}

function styleAttribute(values: Readonly<Record<string, string>>): string {
  const css = Object.entries(values).flatMap(([name, value]) => (value === '' ? [] : `${name}:${value}`));
  return css.length === 0 ? '' : ` style="${escapeHtml(css.join(';'))}"`;
}

function writeText(text: string, { tags, ink, fill, highlight, keepsSpaces }: Look): string {
  let html = escapeHtml(text);
  if (keepsSpaces)
    html = html
      .replaceAll('\t', '    ')
      .replace(/ (?= )|(?<=\n) /g, '\u00a0')
      .replaceAll('\n', '<br>');
  if (html.trim() === '') return html;

  for (const tag of tags) html = `<${tag}>${html}</${tag}>`;
  const color = readableInk(ink, highlight || fill);
  if (highlight === '' && color === readableInk('', fill)) return html;
  return `<span${styleAttribute({ color, 'background-color': highlight })}>${html}</span>`;
}

export class Rewriter {
  readonly #styleOf: StyleOf;
  readonly #keepsColours: boolean;
  readonly #canvas = document.createElement('canvas').getContext('2d')!;

  constructor(styleOf: StyleOf, keepsColours: boolean) {
    this.#styleOf = styleOf;
    this.#keepsColours = keepsColours;
  }

  write(node: Node, outer: Look = { tags: [], ink: '', fill: '', highlight: '', keepsSpaces: false }): string {
    if (node.nodeType === Node.TEXT_NODE) return writeText(node.nodeValue!, outer);
    if (node.nodeType !== Node.ELEMENT_NODE) return '';

    const element = node as HTMLElement;
    const look = this.#lookOf(element, outer);
    const content = Array.from(element.childNodes, (child) => this.write(child, look)).join('');
    const isInItem = element.matches('li > p');
    if (isInItem && element.parentNode!.childNodes.length === 1) return content;

    const tag = isInItem || otherBlock.test(element.localName) ? 'div' : element.localName;
    if (!keptTag.test(tag) || element.matches('a:not([href]), a[href^="#"]')) return content;

    const style = isInItem ? '' : styleAttribute(this.#boxOf(element, look));
    const start = `<${tag}${this.#attributesOf(element)}${style}>`;
    return /^(?:[bh]r|img)$/.test(tag) ? start : `${start}${content}</${tag}>`;
  }

  /** Returns an empty string unless the colour is opaque. */
  #colour(value: string | null): string {
    if (!value) return '';
    this.#canvas.fillStyle = 'transparent';
    this.#canvas.fillStyle = value.replace(/windowtext/i, 'black');
    return this.#canvas.fillStyle.startsWith('#') ? this.#canvas.fillStyle : '';
  }

  #lookOf(element: HTMLElement, outer: Look): Look {
    const style = this.#styleOf(element);
    const tags = emphases.flatMap(([tag, elements, property, on, off]) => {
      const value = style.getPropertyValue(property);
      const isImplied = outer.tags.includes(tag) || elements.test(element.localName);
      // Word marks a tracked insertion as if it were underlined.
      return (on.test(value) && !element.matches('a, .msoIns')) || (isImplied && !off?.test(value)) ? tag : [];
    });
    const keepsSpaces = style.whiteSpace
      ? /^(?:pre|break)/.test(style.whiteSpace) && !element.closest('pre')
      : outer.keepsSpaces;
    if (!this.#keepsColours || element.matches('body, .msoIns')) return { ...outer, tags, keepsSpaces };

    const ink = this.#colour(style.color || element.getAttribute('color')) || outer.ink;
    const paper = this.#colour(style.backgroundColor || element.getAttribute('bgcolor'));
    const place = element.matches('table, thead, tbody, tr, td, th') ? 'fill' : 'highlight';
    return { ...outer, tags, keepsSpaces, ink, [place]: paper === '#ffffff' ? '' : paper || outer[place] };
  }

  #attributesOf(element: HTMLElement): string {
    // Google Docs puts the kind of numbering on each item.
    const numbered = element.localName === 'ol' ? [element, element.querySelector(':scope > li') ?? element] : [];
    for (const each of numbered) {
      const type = listTypes.get(this.#styleOf(each).listStyleType);
      if (type !== undefined) element.setAttribute('type', type);
    }

    // The text below a table would flow around it.
    if (element.matches('table:not([align=center])')) element.removeAttribute('align');
    const kept = [...element.attributes].filter(({ name }) => keptAttribute.test(name));
    return kept.map(({ name, value }) => ` ${name}="${escapeHtml(value)}"`).join('');
  }

  #boxOf(element: HTMLElement, { fill }: Look): Record<string, string> {
    const style = this.#styleOf(element);
    const tag = element.localName;
    if (tag === 'img') return { width: style.width, 'max-width': '100%' };

    const box: Record<string, string> = { 'text-align': style.textAlign.replace('start', '') };
    if (tag === 'p')
      for (const side of ['top', 'bottom', 'left']) box[`margin-${side}`] = style.getPropertyValue(`margin-${side}`);
    if (!/^t(?:able|[dhr])$/.test(tag)) return box;

    for (const side of ['top', 'right', 'bottom', 'left']) {
      const [width, line, colour] = ['width', 'style', 'color'].map((part) =>
        style.getPropertyValue(`border-${side}-${part}`),
      );
      if (/^(?:none|initial|)$/.test(line!) || colour === 'transparent') continue;
      // Black takes the colour of the text, so that it shows in a dark theme too.
      box[`border-${side}`] =
        `${width!.replace('initial', '')} ${line} ${this.#colour(colour!).replace('#000000', fill && '#000')}`;
    }
    if (tag === 'table') box['border-collapse'] = 'collapse';
    if (!/^t[dh]$/.test(tag)) return box;

    // Spreadsheets leave no room between a number and the text in the next cell.
    const padding = (Number.parseFloat(style.paddingLeft) > 3 && style.padding) || '2px 6px';
    return {
      ...box,
      padding,
      'vertical-align': style.verticalAlign,
      'background-color': fill,
      color: readableInk('', fill),
    };
  }
}
