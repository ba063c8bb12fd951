/**
 * The files of the web pages, ready for a browser. There is no build step: a file is read, stripped of its types and compressed
 * when it is first requested, and then kept in memory.
 *
 *     console/main.js   web/console/main.ts, or main.js in a package, whose types are already stripped
 *     lib/preact.js     a library from node_modules
 *     styles.css        all files of web/styles/
 */
import { hash } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { stripTypeScriptTypes } from 'node:module';
import { promisify } from 'node:util';
import { brotliCompress, constants, gzip } from 'node:zlib';

export interface Asset {
  readonly contentType: string;
  readonly etag: string;
  readonly bodies: Readonly<Record<'br' | 'gzip' | 'identity', Uint8Array<ArrayBuffer>>>;
}

const webRoot = new URL('../../../../web/', import.meta.url);

/** Import specifier -> the module that browsers receive. */
const libraries: Readonly<Record<string, string>> = {
  dompurify: 'dompurify',
  preact: 'preact',
  'preact/hooks': 'preact/hooks',
  'squire-rte': 'squire-rte/dist/squire.mjs',
  uplot: 'uplot/dist/uPlot.esm.js',
  uqr: 'uqr',
};

const contentTypes = {
  js: 'text/javascript; charset=utf-8',
  css: 'text/css; charset=utf-8',
  svg: 'image/svg+xml',
} as const;

/** No dots or escapes in a segment, so that a path cannot leave web/. */
const assetPath = /^((?:[a-z0-9-]{1,64}\/){0,5}[a-z0-9-]{1,64})\.(js|css|svg)$/;

/** Holds only files that exist, so requests cannot make it grow. */
const cache = new Map<string, Promise<Asset | null>>();

/** Returns null if there is no such file. @param path below `/web/` */
export async function assetAt(path: string): Promise<Asset | null> {
  const loading = cache.get(path) ?? load(path);
  cache.set(path, loading);
  let asset: Asset | null = null;
  try {
    return (asset = await loading);
  } finally {
    if (asset === null) cache.delete(path);
  }
}

async function load(path: string): Promise<Asset | null> {
  const [, name, extension] = assetPath.exec(path) ?? [];
  if (name === undefined) return null;
  const text = await (extension === 'js'
    ? script(name)
    : path === 'styles.css'
      ? styles()
      : path === 'mail/styles.css'
        ? mailStyles()
        : readIfPresent(path));
  if (text === null) return null;
  const identity = Buffer.from(text);
  const [br, gzipped] = await Promise.all([
    // The highest quality takes ten times as long, and saves less than a tenth.
    promisify(brotliCompress)(identity, { params: { [constants.BROTLI_PARAM_QUALITY]: 6 } }),
    promisify(gzip)(identity),
  ]);
  return {
    contentType: contentTypes[extension as keyof typeof contentTypes],
    etag: `W/"${hash('sha256', identity, 'base64url').slice(0, 22)}"`,
    bodies: { br, gzip: gzipped, identity },
  };
}

async function script(name: string): Promise<string | null> {
  const library = libraries[name.slice('lib/'.length)];
  if (name.startsWith('lib/') && typeof library === 'string') {
    const code = await readLibrary(library);
    return withBrowserImports(code.replace(/^\/\/# sourceMappingURL=.*$/m, ''));
  }
  const source = await readIfPresent(`${name}.ts`);
  const code = source === null ? await readIfPresent(`${name}.js`) : withoutTypes(source);
  return code === null ? null : withBrowserImports(code);
}

/** An import map would need an inline script, so the specifiers are rewritten instead. */
function withBrowserImports(code: string): string {
  return code.replaceAll(/\b(from ?|import\(\s*)(['"])([\w./-]+)\2/g, (all, keyword: string, _, specifier: string) => {
    if (Object.hasOwn(libraries, specifier)) return `${keyword}'/web/lib/${specifier}.js'`;
    return specifier.startsWith('.') ? `${keyword}'${specifier.replace(/\.ts$/, '.js')}'` : all;
  });
}

function withoutTypes(source: string): string {
  // Node would write an ExperimentalWarning into the log.
  const { emitWarning } = process;
  process.emitWarning = () => undefined;
  try {
    return stripTypeScriptTypes(source);
  } finally {
    process.emitWarning = emitWarning;
  }
}

/** The order is alphabetical, after the library's sheet and `base.css`. */
async function styles(): Promise<string> {
  const names = (await readdir(new URL('styles/', webRoot))).filter((name) => name.endsWith('.css'));
  const ordered = ['base.css', ...names.filter((name) => name !== 'base.css').sort()];
  const sheets = ordered.map((name) => readFile(new URL(`styles/${name}`, webRoot), 'utf8'));
  return (await Promise.all([readLibrary('uplot/dist/uPlot.min.css'), ...sheets])).join('\n');
}

async function mailStyles(): Promise<string> {
  const names = (await readdir(new URL('mail/styles/', webRoot))).filter((name) => name.endsWith('.css'));
  const ordered = names.sort((a, b) => Number(b === 'app.css') - Number(a === 'app.css') || (a < b ? -1 : 1));
  return (await Promise.all(ordered.map((name) => readIfPresent(`mail/styles/${name}`)))).join('\n');
}

const readLibrary = (specifier: string): Promise<string> => readFile(new URL(import.meta.resolve(specifier)), 'utf8');

async function readIfPresent(path: string): Promise<string | null> {
  try {
    return await readFile(new URL(path, webRoot), 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw error;
  }
}
