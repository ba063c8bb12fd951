/**
 * Speeds up module loading in the thread that imports it, which is most of the startup time. Import it first.
 *
 * A relative import with a file extension is resolved from its URL alone. Node would otherwise check that the file exists, follow
 * symbolic links and look up the package scope for each import. A missing file is still reported, when it is read. Package names
 * and `require` are resolved as usual.
 */
import { registerHooks } from 'node:module';

const relativeFile = /^\.\.?\/.*\.(?:ts|js|mjs)$/;

registerHooks({
  resolve(specifier, context, next) {
    const { conditions, parentURL } = context;
    if (parentURL === undefined || !relativeFile.test(specifier) || !conditions.includes('import')) {
      return next(specifier, context);
    }
    return { url: new URL(specifier, parentURL).href, shortCircuit: true };
  },
});
