/**
 * A signature as runs of text that may be bold, italic or a link. All other markup is dropped.
 *
 * The policy of these pages forbids the browser's HTML parser. No markup is passed on: the page and the HTML are built from the runs.
 */
import { escapeHtml } from '../common/safe-text.ts';

export interface Run {
  /** It may have line breaks. */
  readonly text: string;
  readonly isBold?: boolean;
  readonly isItalic?: boolean;
  readonly href?: string | null;
}

const entities = new Map(Object.entries({ amp: '&', lt: '<', gt: '>', quot: '"', apos: "'", nbsp: ' ' }));

const decoded = (html: string): string =>
  html.replace(/&(?:#(\d{1,6})|#x([\da-f]{1,5})|(\w{2,4}));/gi, (all, decimal?: string, hex?: string, name?: string) =>
    name ? (entities.get(name) ?? all) : String.fromCodePoint(decimal ? Number(decimal) : Number.parseInt(hex!, 16)),
  );

/** Returns null unless it is a web, email or phone link. */
export function linkOf(text: string): string | null {
  const url = URL.canParse(text) ? new URL(text) : null;
  return url !== null && ['https:', 'http:', 'mailto:', 'tel:'].includes(url.protocol) ? url.href : null;
}

export function runsOfHtml(html: string): Run[] {
  const runs: Run[] = [];
  let [style, isHidden, isLineStart] = [{ isBold: false, isItalic: false, href: null as string | null }, false, true];
  const add = (text: string): void => {
    runs.push({ text, ...style });
    isLineStart = text === '\n';
  };
  for (const [token, slash, name = '', attributes = ''] of html.matchAll(/<(\/?)([a-z!]\w*)\b([^<>]*)>|[^<]+|</gi)) {
    const [tag, isOpen] = [name.toLowerCase(), slash === ''];
    if (tag === '' && !isHidden && !(isLineStart && token.trim() === '')) add(decoded(token).replace(/\p{Cc}+/gu, ' '));
    else if (tag === 'br' || (['div', 'p', 'tr', 'li'].includes(tag) && !isLineStart)) add('\n');
    else if (['style', 'script', 'title'].includes(tag)) isHidden = isOpen;
    else if (tag === 'b' || tag === 'strong') style = { ...style, isBold: isOpen };
    else if (tag === 'i' || tag === 'em') style = { ...style, isItalic: isOpen };
    else if (tag === 'a') style = { ...style, href: linkOf(decoded(/\shref="([^"]*)"/i.exec(attributes)?.[1] ?? '')) };
  }
  while (runs.at(-1)?.text.trim() === '') runs.pop();
  return runs;
}

/** Returns '' if plain text says as much. */
export function htmlOfRuns(runs: readonly Run[]): string {
  if (!runs.some(({ isBold, isItalic, href }) => isBold || isItalic || href)) return '';
  const parts = runs.map(({ text, isBold, isItalic, href }) => {
    let html = escapeHtml(text).replaceAll('\n', '<br>');
    if (isBold) html = `<b>${html}</b>`;
    if (isItalic) html = `<i>${html}</i>`;
    return href ? `<a href="${escapeHtml(href)}">${html}</a>` : html;
  });
  return parts.join('');
}

/** The target of a link follows its text, unless the text already names it. */
export function textOfRuns(runs: readonly Run[]): string {
  const bare = (text: string): string => text.replace(/^\w+:\/*|\/$/g, '');
  const parts = runs.map(({ text, href }, at) =>
    href && href !== runs[at + 1]?.href && bare(href) !== bare(text)
      ? `${text} <${href.replace(/^mailto:/, '')}>`
      : text,
  );
  return parts.join('');
}
