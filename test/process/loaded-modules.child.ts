/** Preloaded into every thread of a node. Lists the files that the thread loads, in a file with the name of the thread. */
import { appendFileSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { join } from 'node:path';
import { isMainThread, threadName } from 'node:worker_threads';

const path = join(process.env['MODULE_LISTS']!, isMainThread ? 'core' : threadName!);

registerHooks({
  load(url, context, next) {
    if (url.startsWith('file:')) appendFileSync(path, `${url}\n`);
    return next(url, context);
  },
});

// Hooks do not see Node load its own fetch code, but that code registers a global dispatcher.
const watch = setInterval(() => {
  if (!Object.getOwnPropertySymbols(globalThis).some((symbol) => String(symbol).includes('undici'))) return;
  appendFileSync(path, '/built-in-fetch\n');
  clearInterval(watch);
}, 20).unref();
