// A counter that survives restarts. Each run adds one: node counter.ts
import { defineActor, startNode } from 'ringpost/runtime';

const counter = defineActor({
  name: 'counter',
  commands: {
    add(turn, amount: number) {
      const value = (turn.get<number>('value') ?? 0) + amount;
      turn.put('value', value);
      return value;
    },
  },
  queries: {
    value: (view) => view.get<number>('value') ?? 0,
  },
});

const node = await startNode({ kinds: [counter], data: './counter-data' });
const visits = node.actor(counter, 'visits');
await visits.ask('add', 1);
console.log(`visits: ${await visits.query('value')}`);
await node.close();
