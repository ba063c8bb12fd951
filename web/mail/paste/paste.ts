/**
 * Turns the HTML of a clipboard into what the user saw when copying it. Office programs keep its look in a style sheet, and add
 * hidden rows, comments and deleted text.
 *
 * It works in a document that loads and runs nothing. The result is still untrusted: the editor sanitises it.
 */
import { parserWindow } from '../html/frames.ts';
import { parseHtml, wholeLimits } from '../html/parse.ts';
import { sheetStyles } from '../html/sheet-styles.ts';
import { gridOf } from '../html/table-grid.ts';
import { isRasterData, remoteUrl } from '../html/urls.ts';
import { buildLists, markSelector, withMarkElements } from './lists.ts';
import { Rewriter, type StyleOf } from './rewrite.ts';
import { picturesOfRtf } from './rtf-pictures.ts';

export interface Pasted {
  readonly html: string;
  readonly lostPictures: number;
  readonly isCut: boolean;
}

/** The rewritten HTML can have more nodes, and must stay within the sanitiser's limits. */
const limits = { ...wholeLimits, nodes: 80_000 };
const inlinedCharactersMax = 50_000_000;
/** In a document the author chose the colours. Those of a web page are its design. */
const fromDocument =
  /mso-|class="?(?:Mso|xl\d|TextRun)|schemas-microsoft-com|(?:Libre|Open)Office|docs-internal-guid|google-sheets|data-sheets|Cocoa HTML|<!-- squire/;
const unseen = `head, style, script, noscript, title, xml, svg, iframe, audio, video, select, annotation, [hidden], comment, tr[height="0"],
  .msoDel, del[cite][datetime], .msocomanchor, .msocomtxt, .msocomoff, [style*="mso-element:comment"],
  [style*="mso-special-character:comment"], br.Apple-interchange-newline`;

function stylesIn(root: HTMLElement): StyleOf {
  const sheets = [...root.querySelectorAll('style:not([media=print])')].map((sheet) => sheet.textContent);
  // The browser would log a warning for an import.
  root.querySelector('style')?.replaceChildren(sheets.join('\n').replace(/@import/gi, '@dropped'));
  const fromSheet = sheetStyles(root, inlinedCharactersMax);
  const parsed = new Map<string, CSSStyleDeclaration>();

  return (element) => {
    const cssText = (fromSheet.get(element) ?? '') + (element.getAttribute('style') ?? '');
    if (!parsed.has(cssText))
      parsed.set(cssText, Object.assign(root.ownerDocument.createElement('div').style, { cssText }));
    return parsed.get(cssText)!;
  };
}

/** Removes the cells of hidden rows and columns. A merged cell shrinks to its visible places. */
function closeGaps(table: HTMLTableElement, isHidden: (element: Element) => boolean): void {
  const rows = [...table.rows];
  const hiddenColumns = [...table.querySelectorAll<HTMLTableColElement>(':scope > colgroup > col')]
    .slice(0, 1000)
    .flatMap((column) => Array<boolean>(column.span).fill(isHidden(column) || column.getAttribute('width') === '0'));
  const grid = hiddenColumns.includes(true) || rows.some(isHidden) ? gridOf(table) : null;
  if (grid === null) return;

  const placed = new Set<Element>();
  for (const [at, row] of rows.entries()) {
    if (isHidden(row)) continue;
    const cells = grid[at]!.filter((_, column) => !hiddenColumns[column]).flatMap((cell) => cell ?? []);
    row.replaceChildren();
    for (const [cell, places] of Map.groupBy(cells, (each) => each)) {
      if (cell.colSpan > 1) cell.colSpan = places.length;
      if (placed.has(cell)) cell.rowSpan++;
      else row.appendChild(cell).removeAttribute('rowspan');
      placed.add(cell);
    }
  }
}

function removeHidden(root: HTMLElement, styleOf: StyleOf): void {
  const isHidden = (element: Element): boolean => {
    const { display, visibility } = styleOf(element);
    return display === 'none' || /hidden|collapse/.test(visibility) || element.matches(unseen);
  };
  for (const table of root.querySelectorAll('table')) closeGaps(table, isHidden);
  for (const element of root.querySelectorAll('*')) if (isHidden(element)) element.remove();
}

function isMissing(image: Element): boolean {
  const source = image.getAttribute('src') ?? '';
  const isKnown = image.matches('[data-cid], [data-remote-src]') || isRasterData(source);
  return !isKnown && remoteUrl(source, location.hostname) === null;
}

function fillPictures(root: HTMLElement, rtf: string): void {
  const images = [...root.querySelectorAll('img')].filter((image) => !image.closest(markSelector));
  const pictures = images.some(isMissing) ? picturesOfRtf(rtf) : [];
  // Only their order connects them.
  if (pictures.length !== images.length) return;
  for (const [at, image] of images.entries()) if (isMissing(image)) image.setAttribute('src', pictures[at] ?? '');
}

/** Safari hands over the pictures of a document as blob: URLs. Returns null if there are none. */
export function embedBlobs(html: string): Promise<string> | null {
  const pieces = html.split(/(?<=<img[^<]{0,2000} src=")(blob:[^"]{1,400})/);
  if (pieces.length === 1 || html.includes('data-cid=')) return null;

  // The page's policy lets it show them, but not fetch them.
  const embedded = async (src: string): Promise<string> => {
    const image = Object.assign(new Image(), { src });
    await image.decode();
    const canvas = Object.assign(document.createElement('canvas'), { width: image.width, height: image.height });
    canvas.getContext('2d')!.drawImage(image, 0, 0);
    return canvas.toDataURL();
  };
  const loads = pieces.map(async (piece, at) => (at % 2 === 0 ? piece : await embedded(piece).catch(() => '')));
  return Promise.all(loads).then((all) => all.join(''));
}

/** Returns null while there is no parser, which is only if the server is unreachable. */
export function readPaste(html: string, rtf: string): Pasted | null {
  const realm = parserWindow();
  if (realm === null) return null;

  // Excel's fragment starts inside the table, and the parser would drop such rows.
  const table = /<tr[\s>]/i.test(html) && !/<table/i.test(html) ? '<table>' : '';
  const { root, isCut } = parseHtml(realm, table + withMarkElements(html), limits);
  const styleOf = stylesIn(root);
  fillPictures(root, rtf);
  removeHidden(root, styleOf);
  buildLists(root);

  const lost = [...root.querySelectorAll('img')].filter(isMissing);
  for (const image of lost) image.remove();
  return { html: new Rewriter(styleOf, fromDocument.test(html)).write(root), lostPictures: lost.length, isCut };
}
