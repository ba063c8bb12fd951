/** Turns the manual into HTML. The pages have no script, and HTML in the Markdown is shown as text. */
import { posix } from 'node:path';
import { Marked, Renderer } from 'marked';
import { escapeHtml } from '../../../../runtime/base/html.ts';
import { onFirstUse } from '../on-first-use.ts';
import { documentOf } from '../web/web-app.ts';
import { contentsFile, manualFiles, readSections, type Section, urlOf } from './manual.ts';
import { type Hit, queryLengthMax, type Results } from './search.ts';

const link = (href: string, html: string, attributes = ''): string =>
  `<a href="${escapeHtml(href)}"${attributes}>${html}</a>`;

/** Returns a function that renders a section of `file`. */
export function sectionRenderer(file: string): (section: Section) => string {
  const fileAt = (path: string): string => (path === '' ? file : posix.join(file, '..', path));
  const marked = new Marked({
    // Bare addresses in the manual are examples, and must not become links.
    tokenizer: { url: () => undefined, tag: () => undefined },
    renderer: {
      html: ({ text }) => escapeHtml(text.replaceAll(/<!--[^]*?-->/g, '')),
      image: ({ href, text }) => `<img src="${escapeHtml(urlOf(fileAt(href)))}" alt="${escapeHtml(text)}">`,
      // The keyboard must reach whatever scrolls.
      code: ({ text }) => `<pre tabindex="0"><code>${escapeHtml(text)}</code></pre>`,
      table(token) {
        const html = Renderer.prototype.table.call(this, token);
        return `<div class="scrolls" tabindex="0">${html}</div>`;
      },
      // An empty header cell names nothing for a screen reader. `false` selects the default.
      tablecell: ({ text }) => (text === '' ? '<td></td>' : false),
      link({ href, tokens }) {
        const html = this.parser.parseInline(tokens);
        if (/^https?:\/\//.test(href)) return link(href, html, ' rel="noreferrer"');

        const [path = '', anchor] = href.split('#');
        const target = fileAt(path);
        if (target.startsWith('../')) return `${html} (<code>${escapeHtml(target.slice(3))}</code> in the source code)`;
        return link(urlOf(target) + (anchor === undefined ? '' : `#${anchor}`), html);
      },
    },
  });

  return ({ depth, title, anchor, markdown }) => {
    const heading = `<h${depth} id="${anchor}">${link(`#${anchor}`, escapeHtml(title))}</h${depth}>`;
    return (depth === 0 ? '' : heading) + marked.parse(markdown, { async: false });
  };
}

interface Chapter {
  readonly title: string;
  readonly pages: { readonly file: string; readonly title: string }[];
}

/** The navigation follows the contents page, so a new page needs no entry here. */
const chapters = onFirstUse(async (): Promise<readonly Chapter[]> => {
  const files = await manualFiles();
  const all: Chapter[] = [];

  for (const { depth, title, markdown } of await readSections(contentsFile)) {
    const chapter: Chapter = { title: depth === 1 ? 'Start here' : title, pages: [] };
    for (const file of new Set(markdown.match(/(?<=\]\()[\w/-]+\.md/g))) {
      if (files.has(urlOf(file))) chapter.pages.push({ file, title: (await readSections(file))[0]?.title ?? file });
    }
    all.push(chapter);
  }

  return all;
});

const listOf = (items: readonly string[]): string => `<ul>${items.map((item) => `<li>${item}</li>`).join('')}</ul>`;

function chapterHtml({ title, pages }: Chapter, current: string): string {
  const isOpen = pages.some(({ file }) => file === current);
  const links = pages.map((page) =>
    link(urlOf(page.file), escapeHtml(page.title), page.file === current ? ' aria-current="page"' : ''),
  );

  return `<details${isOpen ? ' open' : ''}><summary>${escapeHtml(title)}</summary>${listOf(links)}</details>`;
}

async function framed(title: string, main: string, { file = '', query = '' } = {}): Promise<string> {
  const styles = ['styles', 'help/manual'].map((name) => `<link rel="stylesheet" href="/web/${name}.css">`);
  const body = `<div class="manual">
<header>
<a class="brand" href="/help"><img src="/web/logo.svg" alt="" width="26" height="26">Ringpost manual</a>
<a class="to-chapters" href="#Chapters">Chapters</a>
<form role="search" action="/help/search">
<input type="search" name="q" aria-label="Search the manual" placeholder="Search the manual" maxlength="${queryLengthMax}" value="${escapeHtml(query)}">
<button class="button">Search</button>
</form>
</header>
<main>${main}</main>
<nav id="Chapters" aria-label="Chapters">${(await chapters()).map((each) => chapterHtml(each, file)).join('')}</nav>
</div>`;

  return documentOf(styles, body, `${escapeHtml(title)} · Ringpost`);
}

/** @param pause runs between sections, so that a long page does not hold up the other requests of the thread */
export async function manualPage(file: string, pause: () => Promise<void>): Promise<string> {
  const sections = await readSections(file);
  const render = sectionRenderer(file);
  const parts: string[] = [];
  for (const section of sections) {
    parts.push(render(section));
    await pause();
  }

  const topics = sections
    .filter(({ depth }) => depth === 2)
    .map(({ anchor, title }) => link(`#${anchor}`, escapeHtml(title)));
  const outline = `<details class="outline"><summary>On this page</summary>${listOf(topics)}</details>`;
  const main = parts.join('\n').replace('</h1>', (end) => (topics.length > 2 ? end + outline : end));

  return await framed(sections[0]?.title || file, main, { file });
}

function hitHtml({ url, page, title, excerpt }: Hit): string {
  const text = excerpt.map((part, at) => (at % 2 === 0 ? escapeHtml(part) : `<mark>${escapeHtml(part)}</mark>`));

  return `<li>${link(url, escapeHtml(title === page ? page : `${page} › ${title}`))}<p>${text.join('')}</p></li>`;
}

export function resultsPage(query: string, { hits, isPartial }: Results): Promise<string> {
  if (hits.length === 0) return noticePage('Nothing found', 'Try other words, or open a chapter.', query);

  const note = isPartial ? '<p>No section has all of these words. These have some of them.</p>' : '';
  const main = `<h1>Search results</h1>${note}<ol class="hits">${hits.map(hitHtml).join('')}</ol>`;
  return framed('Search results', main, { query });
}

export const noticePage = (title: string, text: string, query = ''): Promise<string> =>
  framed(title, `<h1>${escapeHtml(title)}</h1><p>${escapeHtml(text)}</p>`, { query });
