/** A node with counters, which also runs the callers, as a program built on the library does. */
import { defineActor, startNode } from '../../library/runtime.ts';
import { serveUpdates } from './updates.ts';

const counter = defineActor({
  name: 'counter',
  commands: { add: (turn) => turn.put('value', (turn.get<number>('value') ?? 0) + 1) },
  queries: { value: (view) => view.get<number>('value') ?? 0 },
});

const node = await startNode({ kinds: [counter], ...(JSON.parse(process.argv[2] ?? '') as { data: string }) });
serveUpdates({
  add: (key) => node.actor(counter, key).ask('add'),
  read: (key) => node.actor(counter, key).query('value'),
});
