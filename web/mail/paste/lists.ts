/** Makes nested lists of Word's items. The program writes each as a paragraph with a mark, and the web version as a list of its own. */
import { listTypes, type Numbering, numberingOf } from '../html/list-marks.ts';

/** A bullet has an empty type. */
interface Item extends Numbering {
  readonly level: number;
}

interface OpenList {
  readonly list: HTMLElement;
  last: Item;
}

export const markSelector = '[style*="mso-list:Ignore" i], [style*="mso-list: Ignore" i]';
const bullet = { type: '', number: 0 };

/** Some browsers keep only the conditional comments around a mark, and the parser drops comments. */
export const withMarkElements = (html: string): string =>
  html.replace(
    /<!(?:--)?\[if !supportLists\](?:--)?>((?:(?!<!)[^]){0,3000})<!(?:--)?\[endif\](?:--)?>/g,
    '<span style="mso-list:Ignore">$1</span>',
  );

/** Returns null for a paragraph that stays one. It keeps its mark as text, because other text may refer to "2.1". */
function takeMark(paragraph: HTMLElement, open: readonly OpenList[]): Item | null {
  const mark = paragraph.querySelector(markSelector);
  if (mark === null) return null;

  const level = Number(/mso-list:\s*\w+\s+level(\d)/.exec(paragraph.getAttribute('style') ?? '')?.[1] ?? 1);
  const text = mark.textContent.trim();
  // In a symbol font, any letter can be a bullet.
  const isBullet = /^[^\p{N}\p{Lo}A-Z]?$/u.test(text) || (text.length === 1 && /dings|Symbol/.test(mark.outerHTML));
  const numbering = isBullet ? bullet : numberingOf(text, open.find(({ last }) => last.level === level)?.last);
  if (numbering === null || paragraph.localName.startsWith('h')) {
    mark.replaceWith(`${isBullet ? '•' : text} `);
    return null;
  }

  mark.remove();
  return { ...numbering, level };
}

/** Puts the items of Word for the web side by side. */
function unwrapWebItems(root: HTMLElement): Map<Element, Item> {
  const items = new Map<Element, Item>();
  for (const list of root.querySelectorAll<HTMLOListElement>('.ListContainerWrapper > :is(ol, ul)')) {
    const type = list.localName === 'ol' ? (listTypes.get(list.style.listStyleType) ?? '1') : '';
    for (const [at, item] of [...list.children].entries())
      items.set(item, {
        type,
        number: (list.start ?? 0) + at,
        level: Number(item.getAttribute('data-aria-level')) || 1,
      });
    list.replaceWith(...list.children);
  }

  for (const wrapper of root.querySelectorAll('.ListContainerWrapper')) wrapper.replaceWith(...wrapper.childNodes);
  return items;
}

/** Returns the list that the item continues, or a new one. */
function listFor(item: Item, paragraph: HTMLElement, open: OpenList[]): HTMLElement {
  while (open.length > 0 && open.at(-1)!.last.level > item.level) open.pop();
  const inner = open.at(-1);
  if (inner?.last.level === item.level) {
    const continues = inner.last.type === item.type && (item.type === '' || item.number === inner.last.number + 1);
    inner.last = item;
    if (continues) return inner.list;
    open.pop();
  }

  const list = paragraph.ownerDocument.createElement(item.type === '' ? 'ul' : 'ol');
  if (/[ai]/i.test(item.type)) list.setAttribute('type', item.type);
  if (item.type !== '' && item.number !== 1) list.setAttribute('start', `${item.number}`);
  if (open.length === 0) paragraph.before(list);
  else open.at(-1)!.list.lastElementChild!.append(list);
  open.push({ list, last: item });
  return list;
}

export function buildLists(root: HTMLElement): void {
  const webItems = unwrapWebItems(root);
  let open: OpenList[] = [];

  for (const paragraph of root.querySelectorAll<HTMLElement>('p, h1, h2, h3, h4, h5, h6, li')) {
    const item = paragraph.localName === 'li' ? webItems.get(paragraph) : takeMark(paragraph, open);
    if (!item) continue;

    if (paragraph.previousElementSibling !== open[0]?.list) open = [];
    const entry = listFor(item, paragraph, open).appendChild(root.ownerDocument.createElement('li'));
    if (paragraph.localName === 'li') {
      entry.append(...paragraph.childNodes);
      paragraph.remove();
    } else entry.append(paragraph);
  }
}
