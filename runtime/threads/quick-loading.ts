/**
 * Speeds up module loading in the thread that imports it, which is most of the startup time. Import it first.
 *
 * A relative import with a file extension is resolved from its URL alone. Node would otherwise check that the file exists, follow
 * symbolic links and look up the package scope for each import. A missing file is still reported, when it is read. Package names
 * and `require` are resolved as usual.
 */
import { registerHooks } from 'node:module';

const relativeFile = /^\.\.?\/.*\.(?:ts|js|mjs)$/;
const homeUrl = new URL('../../', import.meta.url).href;
/** A package has its types stripped in advance. */
const extension = import.meta.url.slice(-3);
const ownFormat = extension === '.js' ? 'module' : 'module-typescript';

/** Two thirds of zod's modules are translations, which it only re-exports as `z.locales`. */
const isZodLocales = (specifier: string, parentUrl: string): boolean =>
  specifier === '../locales/index.js' && parentUrl.includes('/node_modules/zod/');

registerHooks({
  resolve(specifier, context, next) {
    const { conditions, parentURL } = context;
    if (parentURL === undefined || !relativeFile.test(specifier) || !conditions.includes('import')) {
      return next(specifier, context);
    }
    const url = new URL(isZodLocales(specifier, parentURL) ? '../locales/en.js' : specifier, parentURL).href;
    const isOwn = url.startsWith(homeUrl) && url.endsWith(extension) && !url.includes('node_modules/', homeUrl.length);
    return { url, format: isOwn ? ownFormat : undefined, shortCircuit: true };
  },
});
