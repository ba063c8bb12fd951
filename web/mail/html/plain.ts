/** Builds the elements that show plain text. They contain only text nodes and checked links, so they need no frame. */
import { prepareLinks } from './links.ts';
import { linesOf, spansOf } from './text.ts';

const limits = {
  first: { characters: 200_000, lines: 4_000 },
  whole: { characters: 5_000_000, lines: 100_000 },
} as const;
const linksMax = 2_000;
const originalMessage =
  /^\s*(?:-{2,10} ?(?:Original Message|Ursprüngliche Nachricht|Message d'origine) ?-{2,10}|_{30,})\s*$/i;

/** The kind of block that a line starts, as a class that `quotes.ts` knows. */
function kindOf(text: string, next: string): string {
  if (text === '-- ') return 'text-signature';
  return originalMessage.test(text) && /^\*?\p{L}{2,6} ?:/u.test(next) ? 'original-message' : '';
}

export function plainElement(text: string, contentType: string, isWhole: boolean) {
  const root = Object.assign(document.createElement('div'), { className: 'mail-text' });
  const limit = isWhole ? limits.whole : limits.first;
  const all = linesOf(text.slice(0, limit.characters).trimEnd(), contentType);
  const lines = all.slice(0, limit.lines);
  const levels: HTMLElement[] = [root];
  let block: string[] = [];
  let kind = '';
  let links = 0;
  const endBlock = (): void => {
    if (block.length === 0) return;
    const element = Object.assign(document.createElement('div'), { dir: 'auto', className: kind });
    let rest = '';
    for (const { text: textContent, href } of spansOf(`${block.join('\n')}\n`)) {
      if (href === undefined || ++links > linksMax) rest += textContent;
      else {
        element.append(rest, Object.assign(document.createElement('a'), { href, textContent }));
        rest = '';
      }
    }
    element.append(rest);
    levels.at(-1)!.append(element);
    block = [];
  };
  for (const [at, { depth, text: line }] of lines.entries()) {
    const starts = kindOf(line, lines[at + 1]?.text ?? '');
    // A paragraph has its own direction. A signature stays one block, up to the next quote.
    const isParagraph = kind !== 'text-signature' && block.at(-1) === '' && line !== '';
    if (depth !== levels.length - 1 || starts !== '' || isParagraph) {
      endBlock();
      kind = starts;
    }
    levels.length = Math.min(levels.length, depth + 1);
    while (levels.length <= depth) {
      const quote = Object.assign(document.createElement('blockquote'), { dir: 'auto' });
      quote.setAttribute('type', 'cite');
      levels.push(levels.at(-1)!.appendChild(quote));
    }
    block.push(line);
  }
  endBlock();
  prepareLinks(root);
  return { root, isCut: text.length > limit.characters || all.length > lines.length };
}
