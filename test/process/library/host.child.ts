/** An application that checks what a node does to its process. Arguments: the data directory, and `close` or `fail`. */
import assert from 'node:assert/strict';
import { registerHooks } from 'node:module';
import { cachedDataVersionTag } from 'node:v8';

const [data, ending] = process.argv.slice(2) as [string, string];

const processState = () => ({
  listeners: process.eventNames().map((name) => [name, process.listenerCount(name)]),
  title: process.title,
  functions: [process.exit, process.abort, process.kill],
  exitCode: process.exitCode,
  v8Flags: cachedDataVersionTag(),
  reflect: Reflect.ownKeys(Reflect),
});

const loaded: string[] = [];
registerHooks({
  resolve(specifier, context, next) {
    loaded.push(specifier);
    return next(specifier, context);
  },
});
let threads = 0;
process.on('worker', () => assert.equal(++threads, 1, 'only the watchdog may start a thread'));
const before = processState();
const { startNode } = await import('../../../library/runtime.ts');
const { notebook } = await import('../../library/fixtures/notebook.ts');

const node = await startNode({ kinds: [notebook], data });
const book = node.actor(notebook, 'book');
await book.ask('write', 'text');
assert.deepEqual(processState(), before);
assert.deepEqual(
  process.getActiveResourcesInfo().filter((name) => name.startsWith('TCP')),
  [],
);
assert.deepEqual(
  loaded.filter((name) =>
    /\/actors\/|schedule\/service|node-tracing|metrics-text|actor-pages|^(zod|hono|pino|prom-client|@peculiar)/.test(
      name,
    ),
  ),
  [],
);
if (ending === 'fail') await assert.rejects(book.ask('breakInvariant'));
await node.close();
