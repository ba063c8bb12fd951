/** The files of the manual. They are listed once, and a request can only choose from that list, so no path leaves `docs/`. */
import { readdir, readFile } from 'node:fs/promises';
import { onFirstUse } from '../on-first-use.ts';

/** A heading, with the text up to the next one. */
export interface Section {
  /** 1 for the title of the page, and 0 for text above it. */
  readonly depth: number;
  readonly title: string;
  readonly anchor: string;
  readonly markdown: string;
}

const docsRoot = new URL('../../../../docs/', import.meta.url);

export const contentsFile = 'README.md';

/** @param file relative to `docs/`, like all files here */
export const urlOf = (file: string): string => (file === contentsFile ? '/help' : `/help/${file.replace(/\.md$/, '')}`);

/** Returns the files by their URLs. */
export const manualFiles = onFirstUse(async (): Promise<ReadonlyMap<string, string>> => {
  const names = await readdir(docsRoot, { recursive: true });
  const files = names.filter((name) => /^[\w/-]+\.(?:md|png|svg|ts)$/.test(name)).sort();

  return new Map(files.map((file) => [urlOf(file), file]));
});

export const readManualFile = (file: string): Promise<Buffer> => readFile(new URL(file, docsRoot));

/** An example program reads as a page with one code block. */
export async function readSections(file: string): Promise<Section[]> {
  const text = (await readManualFile(file)).toString();

  return sectionsOf(file.endsWith('.md') ? text : `# ${file}\n\n\`\`\`\n${text}\`\`\`\n`);
}

/** Splits a page at its headings. The anchors are those of GitHub, so that one link works in both places. */
export function sectionsOf(page: string): Section[] {
  let current = { depth: 0, title: '', anchor: '', markdown: '' };
  const sections = [current];
  const anchors = new Set<string>();
  let isCode = false;

  for (const line of page.split(/\r?\n/)) {
    if (/^\s*```/.test(line)) isCode = !isCode;
    const depth = isCode ? undefined : /^#{1,6}(?= )/.exec(line)?.[0].length;
    if (depth === undefined) {
      current.markdown += `${line}\n`;
      continue;
    }

    const title = plainText(line.slice(depth));
    const base = title
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N}_ -]/gu, '')
      .replaceAll(' ', '-');
    let anchor = base;
    for (let repeat = 1; anchors.has(anchor); repeat++) anchor = `${base}-${repeat}`;
    anchors.add(anchor);

    current = { depth, title, anchor, markdown: '' };
    sections.push(current);
  }

  return sections.filter(({ depth, markdown }) => depth > 0 || markdown.trim() !== '');
}

/** Removes the markup that the manual uses. The result is text, and must be escaped for HTML. */
export const plainText = (markdown: string): string =>
  markdown
    .replaceAll(/<!--[^]*?-->|```\w*|^\|[ |:-]+$/gm, '')
    .replaceAll(/!?\[([^[\]]*)\]\([^()\s]*\)/g, '$1')
    .replaceAll(/`|\*\*|\\(?=[<|*_])/g, '')
    .replaceAll(/[\s|]+/g, ' ')
    .trim();
