/** The visible text of an HTML part, in time linear in its length. The result is plain text, not sanitised HTML. */
import { createRequire } from 'node:module';
import type * as Entities from 'entities/decode';

const invisible: ReadonlySet<string> = new Set(['script', 'style', 'title']);
/** Elements that may stand within a word. All others separate words. */
const inline: ReadonlySet<string> = new Set('a b big em font i small span strong sub sup u wbr'.split(' '));

/** Text within `blockquote` comes on lines that begin with `>`, as in a plain-text reply. */
export function htmlText(html: string): string {
  const opening = /<(?:!--|[!?]|(\/?)([a-z][a-z\d:]*))/gi;
  const pieces: string[] = [];
  let quoteDepth = 0;
  let at = 0;
  for (let tag = opening.exec(html); tag !== null; tag = opening.exec(html)) {
    pieces.push(characterData(html.slice(at, tag.index)));
    const name = tag[2]?.toLowerCase() ?? '';
    const isClosing = tag[1] === '/';
    const from = opening.lastIndex;
    if (tag[0] === '<!--') at = after(html, /-->/g, from);
    else if (invisible.has(name) && !isClosing)
      at = after(html, />/g, after(html, new RegExp(`</${name}`, 'gi'), from));
    else at = endOfTag(html, from);
    opening.lastIndex = at;
    if (name === 'blockquote') {
      quoteDepth = Math.max(0, quoteDepth + (isClosing ? -1 : 1));
      pieces.push(quoteDepth > 0 ? '\n> ' : '\n ');
    } else if (name !== '' && !inline.has(name)) pieces.push(' ');
  }
  pieces.push(characterData(html.slice(at)));
  return pieces.join('');
}

/** Index after the next match, or the end of the text. */
function after(html: string, pattern: RegExp, from: number): number {
  pattern.lastIndex = from;
  return pattern.test(html) ? pattern.lastIndex : html.length;
}

/** A quoted attribute value may contain `>`. */
function endOfTag(html: string, from: number): number {
  for (let at = from; at < html.length; at++) {
    const char = html.charAt(at);
    if (char === '>') return at + 1;
    if ((char === '"' || char === "'") && html.charAt(at - 1) === '=') at = html.indexOf(char, at + 1);
    if (at < 0) break;
  }
  return html.length;
}

let entities: typeof Entities | undefined;

function characterData(source: string): string {
  const text = source.replace(/[\r\n]+/g, ' ');
  if (!text.includes('&')) return text;
  // Loaded on first use: it holds the table of all named character references.
  entities ??= createRequire(import.meta.url)('entities/decode') as typeof Entities;
  return entities.decodeHTML(text);
}
