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
