/**
 * Cleans the CSS of a message. The browser parses it, and only its normalised output is judged, so escapes and comments hide
 * nothing. Parsing loads nothing, because the declarations belong to no document.
 */

const harmlessFunction =
  /^(?:rgba?|hsla?|hwb|(?:ok)?l(?:ab|ch)|calc|min|max|clamp|rect|minmax|repeat|(?:translate|scale|rotate)[xy]?|(?:-webkit-|repeating-)?(?:linear|radial)-gradient|)$/;
const cssUrl = /url\("([^"]*)"\)/g;
const droppedProperty = /^(?:--|animation|transition|color-scheme|cursor|view-transition)/;
/** The frame is as high as its content, so a length that depends on its height would grow without end. */
const viewportHeight = /\d(?:[sld]?v|cq)(?:h|b|min|max)\b/;
const droppedMedia = /height|aspect-ratio|orientation|prefers-color-scheme: dark/;
/** Each selector may be tried on each element, and these also on its siblings or descendants. */
const slowSelector = /:has\(|:nth-[\w-]+\([^)]{0,40} of |~.*~/;
const selectorPartsMax = 4_000;

function channelsOf(colour: string): number[] | null {
  // A relative colour, such as rgb(from red r g b), has no numbers.
  return colour.startsWith('rgb') ? (colour.match(/[\d.]+/g)?.map(Number) ?? null) : null;
}

/** Black and greys, which mail clients write without the author's choice. */
function isPlainInk(colour: string): boolean {
  const channels = channelsOf(colour)?.slice(0, 3);
  if (channels !== undefined) return Math.max(...channels) - Math.min(...channels) < 24;
  return /^(?:black|gr[ae]y|windowtext|canvastext|currentcolor|inherit|initial|unset)$/.test(colour);
}

function isPlainPaper(colour: string): boolean {
  const channels = channelsOf(colour);
  if (channels !== null) return channels[3] === 0 || Math.min(...channels.slice(0, 3)) >= 252;
  return /^(?:white|window|transparent|none|inherit|initial|unset)$/.test(colour);
}

export class CssCleaner {
  /** True once the CSS has set a colour that would not suit both themes. */
  hasColours = false;
  readonly #imageUrl: (url: string) => string | null;
  readonly #probe = document.createElement('div').style;
  readonly #cleaned = new Map<string, string>();
  #selectorsLeft = selectorPartsMax;

  /** @param imageUrl returns the URL to load instead, or null */
  constructor(imageUrl: (url: string) => string | null) {
    this.#imageUrl = imageUrl;
  }

  /** Cleans the value of a style attribute. The colour of a link does not make a message a designed one. */
  declarations(text: string, isLink = false): string {
    const key = `${isLink}${text}`;
    if (!this.#cleaned.has(key)) {
      this.#probe.cssText = text;
      this.#cleaned.set(key, this.#clean(this.#probe, isLink));
    }
    return this.#cleaned.get(key)!;
  }

  /** Keeps style rules and media rules. Imports, fonts and animations are dropped. */
  sheet(text: string): string {
    const sheet = new CSSStyleSheet();
    // The browser would log a warning for an import.
    sheet.replaceSync(text.replace(/@import/gi, '@dropped'));
    // The text of a style element must not be able to end it.
    return this.#rules(sheet.cssRules, 0).replaceAll('<', '\\3c ');
  }

  #rules(rules: CSSRuleList, depth: number): string {
    const cleaned = Array.from(rules, (rule) => {
      if (rule instanceof CSSStyleRule) return this.#styleRule(rule);
      if (!(rule instanceof CSSMediaRule) || depth > 3 || droppedMedia.test(rule.conditionText)) return '';
      return `@media ${rule.conditionText}{${this.#rules(rule.cssRules, depth + 1)}}`;
    });
    return cleaned.join('');
  }

  #styleRule({ selectorText, style }: CSSStyleRule): string {
    this.#selectorsLeft -= selectorText.split(/[ :[]/).length;
    if (this.#selectorsLeft < 0 || slowSelector.test(selectorText)) return '';
    return `${selectorText}{${this.#clean(style, /(?:^|[\s,])a\b|hyperlink/i.test(selectorText))}}`;
  }

  #clean(style: CSSStyleDeclaration, isLink: boolean): string {
    const kept: string[] = [];
    for (const name of style) {
      const value = this.#value(name, style.getPropertyValue(name));
      if (value === '') continue;
      const isImportant = style.getPropertyPriority(name) !== '';
      kept.push(`${name}:${value}${isImportant ? '!important' : ''}`);
      if (name === 'color') this.hasColours ||= isImportant || !(isLink || isPlainInk(value));
      if (name === 'background-color' || name === 'background-image')
        this.hasColours ||= isImportant || !isPlainPaper(value);
    }
    return kept.join(';');
  }

  /** Returns an empty string for a value that is dropped. */
  #value(name: string, value: string): string {
    if (droppedProperty.test(name) || (name === 'position' && value === 'fixed')) return '';
    const rest = name === 'background-image' || name === 'list-style-image' ? value.replace(cssUrl, '') : value;
    if (viewportHeight.test(rest)) return '';
    if (!value.includes('(')) return value;
    const beforeBrackets = rest.split('(').slice(0, -1);
    const isHarmless = beforeBrackets.every((text) => harmlessFunction.test(/[\w-]*$/.exec(text.slice(-40))![0]));
    if (!isHarmless || value.includes('\\')) return '';
    return value.replace(cssUrl, (_, given: string) => {
      const url = this.#imageUrl(given);
      return url === null ? 'none' : `url("${url.replace(/["\\\s]/g, encodeURIComponent)}")`;
    });
  }
}
