/** Tells from styles alone what the reader hides, so that a quote does not reveal it. In doubt, text counts as shown. */
import { sheetStyles } from '../html/sheet-styles.ts';

type Styled = Pick<HTMLElement, 'localName' | 'style'>;

/** No text reaches back into the page from `far`, and no short one from `near`. */
const offsetPx = { near: -999, far: -5_000 } as const;
const shortCharactersMax = 100;

/** Returns the styles with the media rules that match in the reader, or null for a sheet without media rules. */
export function readerStyles(root: HTMLElement): Map<Element, string> | null {
  if (!root.querySelector('style')?.textContent.includes('@media')) return null;

  const frames = [...document.querySelectorAll<HTMLIFrameElement>('.read-scroller iframe')];
  return sheetStyles(root, undefined, frames.find(({ clientWidth }) => clientWidth > 0)?.contentWindow ?? window);
}

/** Returns NaN for a length that depends on the layout. */
function pixelsOf(length: string): number {
  return Number(length.replace(/(?:px|pt|r?em)$/, '') || NaN) * (length.endsWith('em') ? 15 : 1);
}

/** True for an element that is clipped to nothing or placed outside the page. A quote cannot keep those styles. */
export function isOutOfSight(element: Element, style: CSSStyleDeclaration): boolean {
  const isAbsolute = style.position === 'absolute';
  if (!isAbsolute && style.position !== 'relative') return false;

  const clip = style.getPropertyValue('clip').slice('rect('.length, -1);
  const [top = NaN, right = NaN, bottom = NaN, left = NaN] = clip.split(/[, ]+/).map(pixelsOf);
  if (isAbsolute && (bottom - top <= 1 || right - left <= 1)) return true;

  // With both sides given, a box is stretched or centred.
  const offsetOf = (side: string, opposite: string): number => (/\d/.test(opposite) ? 0 : pixelsOf(side) || 0);
  const offset = Math.min(offsetOf(style.left, style.right), isAbsolute ? offsetOf(style.top, style.bottom) : 0);
  // A child may be placed back in the page.
  if (offset > offsetPx.near || element.querySelector('[style*="position:"]') !== null) return false;
  return offset <= offsetPx.far || (isAbsolute && element.textContent.trim().length <= shortCharactersMax);
}

/** A height does not limit inline text or the parts of a table, and text shows in the padding below it. */
function isCollapsed({ localName, style }: Styled): boolean {
  if (style.overflowY !== 'hidden' || ![style.height, style.maxHeight].includes('0px')) return false;
  if ([style.minHeight, style.paddingTop, style.paddingBottom].some((length) => parseFloat(length) > 0)) return false;

  if (style.display !== '') return /block|flex|grid|flow-root/.test(style.display);
  return /^(?:div|p|h\d|[oud]l|li|pre|center|blockquote|section|article|aside|header|footer|img)$/.test(localName);
}

const hidesAll = (element: Styled): boolean =>
  element.style.display === 'none' || element.style.opacity === '0' || isCollapsed(element);

export const isInvisible = (element: Styled): boolean => hidesAll(element) || element.style.visibility === 'hidden';

/** For plain text and the editor, which know only `display: none`. The styles must be inline. */
export function dropHiddenText(parent: Element, isInherited = false): void {
  for (const node of parent.childNodes) {
    if (node.nodeType === Node.TEXT_NODE && isInherited) node.nodeValue = ' ';
    if (node.nodeType !== Node.ELEMENT_NODE) continue;

    const element = node as HTMLElement;
    const { visibility } = element.style;
    const isHidden = visibility === 'hidden' || (isInherited && !/visible|initial/.test(visibility));
    const shownAgain = '[style*="visibility: visible"], [style*="visibility: initial"]';
    if (hidesAll(element) || (isHidden && element.querySelector(shownAgain) === null)) {
      element.replaceChildren();
      element.style.display = 'none';
    } else dropHiddenText(element, isHidden);
  }
}
