/**
 * A node whose handlers misbehave. Arguments: the data directory, then the ways to try. For each way it prints the outcome of a
 * command. With `notice:WAY` it sends a notice instead, once for each directory, and waits for the dead letter.
 */
import { exit } from 'node:process';
import { defineActor, startNode, type Turn } from '../../../library/runtime.ts';

function* ones(): Generator<number> {
  for (;;) yield 1;
}

const ways: Readonly<Record<string, (turn: Turn) => unknown>> = {
  loop() {
    for (let owed = 1; owed > 0; owed -= Number.MIN_VALUE);
  },
  catching() {
    for (;;) {
      try {
        for (;;);
      } catch {
        continue;
      }
    }
  },
  /** Each step of the debugger into this loop enters Node's own code. */
  polling() {
    while (process.cpuUsage().user > 0);
  },
  regex: () => /^(a+)+$/.test(`${'a'.repeat(60)}b`),
  generator() {
    for (const one of ones()) if (one === 0) return;
  },
  reading(turn) {
    for (;;) turn.get('row');
  },
  memory() {
    const kept: number[][] = [];
    // Slow enough for the watcher to see it on a small heap.
    for (let i = 0; ; i++) if (i % 100_000 === 0) kept.push(new Array<number>(5_000).fill(i));
  },
  exit: () => process.exit(3),
  abort() {
    try {
      process.abort();
    } catch {
      return;
    }
  },
  /** Blocks for longer than the limit without using the CPU, as a slow disk does. */
  blocked: () => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2_000),
  boundExit: () => exit(3),
  suddenMemory: () => void Array.from({ length: 30_000_000 }, () => [{}]),
  spread: () => new Set(ones()).size,
};

const kind = defineActor({
  name: 'loan',
  commands: {
    plan(turn, way: string) {
      turn.put('row', way);
      ways[way]!(turn);
    },
    offer: (turn, way: string): void => turn.tell(kind, turn.key, 'plan', way),
  },
  notices: { plan: (turn, way: string) => void ways[way]!(turn) },
  queries: { row: (view) => view.get<string>('row') ?? null },
});

const [data, ...wanted] = process.argv.slice(2) as [string, ...string[]];
const deadLetter = Promise.withResolvers<void>();
const node = await startNode({
  kinds: [kind],
  data,
  config: { 'watchdog.turnMsMax': wanted.includes('memory') ? 60_000 : 1_000 },
  log({ level, text, err, isDead }) {
    if (level === 'error') console.log(`${text}${(err as Error | undefined)?.stack?.match(/\n.*/)?.[0] ?? ''}`);
    if (isDead === true) deadLetter.resolve();
  },
});
const actor = node.actor(kind, 'loan-4711');
for (const way of wanted) {
  if (way.startsWith('notice:')) {
    await actor.ask('offer', way.slice('notice:'.length), { id: 'once' });
    await deadLetter.promise;
    continue;
  }

  const outcome = await actor.ask('plan', way, { timeoutMs: 120_000 }).then(
    () => 'ok',
    (error) => `${error.code}, transient: ${error.transient}`,
  );
  console.log(`=> ${way}: ${outcome}, row: ${String(await actor.query('row'))}`);
}
await node.close();
