/**
 * Cleans the CSS of a message. The browser parses it, and only its normalised output is judged, so escapes and comments hide
 * nothing. Parsing loads nothing, because the declarations belong to no document.
 */
import { needsGround } from './legible.ts';
import { VariableResolver, type Variables, variablesIn } from './variables.ts';

const harmlessFunction =
  /^(?:rgba?|hsla?|hwb|(?:ok)?l(?:ab|ch)|color|color-mix|light-dark|counters?|calc|min|max|clamp|rect|minmax|repeat|(?:translate|scale|rotate)(?:[XYxy]|3d)?|(?:-webkit-|repeating-)?(?:linear|radial|conic)-gradient|)$/;
const cssUrl = /url\("([^"]*)"\)/g;
const droppedProperty = /^(?:--|animation|transition|color-scheme|cursor|view-transition)/;
/** The frame is as high as its content, so a length that depends on its height would grow without end. */
const viewportHeight = /\d(?:[sld]?v|cq)(?:h|b|min|max)\b/;
/** A message is shown as in a large, light window. */
const assumedMedia =
  /\((?:min-height: [\w.]+|orientation: landscape|prefers-color-scheme: light)\)|not (?:all and )?\(prefers-color-scheme: dark\)/g;
const droppedMedia = /height|aspect-ratio|orientation|prefers-color-scheme: dark/;
/** An animation that brings an element in starts from these. Without the animation they would stay. */
const animatedProperty = /^(?:opacity|visibility|transform|translate|scale):|^(?:max-)?(?:width|height):0(?:px|%)/;
const nestingMax = 3;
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

function parsedRules(text: string): CSSRuleList {
  const sheet = new CSSStyleSheet();
  // The browser would log a warning for an import.
  sheet.replaceSync(text.replace(/@import/gi, '@dropped'));
  return sheet.cssRules;
}

/** Writes the style rules that can apply, within their media rules. Imports, fonts and animations are dropped. */
function writeRules(rules: CSSRuleList, write: (rule: CSSStyleRule) => string, depth = 0): string {
  const written = Array.from(rules, (rule) => {
    if (rule instanceof CSSStyleRule) return write(rule);
    if (depth > nestingMax) return '';
    if (rule instanceof CSSLayerBlockRule || (rule instanceof CSSSupportsRule && CSS.supports(rule.conditionText)))
      return writeRules(rule.cssRules, write, depth + 1);
    if (!(rule instanceof CSSMediaRule)) return '';

    const queries = Array.from(rule.media, (query) => query.replace(assumedMedia, '(min-width: 0px)'));
    const kept = queries.filter((query) => !droppedMedia.test(query));
    return kept.length === 0 ? '' : `@media ${kept.join()}{${writeRules(rule.cssRules, write, depth + 1)}}`;
  });
  return written.join('');
}

/** Resolves the variables in the style attributes of a message, and returns its sheets with theirs resolved. */
export function resolveVariables(root: HTMLElement, sheets: readonly string[]): readonly string[] {
  const users = root.querySelectorAll('[style*="var(" i]');
  if (users.length === 0 && !sheets.some((text) => /var\(/i.test(text))) return sheets;

  const resolver = new VariableResolver();
  const define = ({ selectorText, style }: CSSStyleRule): string => {
    resolver.define(selectorText, style.cssText);
    return '';
  };
  for (const text of sheets) writeRules(parsedRules(text), define);
  const scopeOf = new Map<Element, Variables>();
  for (const element of [root, ...root.querySelectorAll('[style*="--"]')]) {
    const text = element.getAttribute('style') ?? '';
    resolver.define(element.localName, text);
    scopeOf.set(element, variablesIn(text));
  }

  for (const element of users) {
    const scopes: Variables[] = [];
    for (let at: Element | null = element; at; at = at.parentElement)
      if (scopeOf.has(at)) scopes.push(scopeOf.get(at)!);
    element.setAttribute('style', resolver.resolve(element.getAttribute('style')!, scopes));
  }
  return sheets.map((text) => text.replace(/[^{}]+/g, (block) => resolver.resolve(block, [variablesIn(block)])));
}

export class CssCleaner {
  /** True once the CSS has set a colour that would not suit both themes. */
  hasColours = false;
  hasPositions = false;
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

  /** @param adapt changes a selector for the elements that have been replaced */
  sheet(text: string, adapt: (selector: string) => string): string {
    const cleaned = writeRules(parsedRules(text), (rule) => this.#styleRule(adapt(rule.selectorText), rule.style));
    // The text of a style element must not be able to end it.
    return cleaned.replaceAll('<', '\\3c ');
  }

  #styleRule(selectorText: string, style: CSSStyleDeclaration): string {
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
      if (name === 'position') this.hasPositions ||= value === 'absolute';
      if (name === 'color' || name === '-webkit-text-fill-color')
        this.hasColours ||= isImportant || !(isLink || isPlainInk(value)) || needsGround(value);
      if (name === 'background-color' || name === 'background-image')
        this.hasColours ||= isImportant || !isPlainPaper(value);
    }
    if (/^(?:none|initial|inherit|unset|)$/.test(style.animationName)) return kept.join(';');
    return [...kept.filter((each) => !animatedProperty.test(each)), 'opacity:1;visibility:inherit'].join(';');
  }

  /** Returns an empty string for a value that is dropped. */
  #value(name: string, value: string): string {
    if (droppedProperty.test(name) || (name === 'position' && value === 'fixed')) return '';
    const rest = name === 'background-image' || name === 'list-style-image' ? value.replace(cssUrl, '') : value;
    // Layouts set the size of the font around a text to zero.
    if (viewportHeight.test(rest)) return name === 'font-size' ? 'medium' : '';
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
