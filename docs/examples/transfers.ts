// Moves money between two accounts, once at once and once by a timer: node transfers.ts
import { startNode } from 'ringpost/runtime';
import { account } from './accounts.ts';

const node = await startNode({ kinds: [account], data: './accounts-data' });
const checking = node.actor(account, 'checking');
const savings = node.actor(account, 'savings');

// Each command has an ID, so the program can be interrupted and run again without moving any money twice.
await checking.ask('deposit', 10_000, { id: 'opening' });
await checking.ask('transfer', { to: 'savings', cents: 2500 }, { id: 'first' });
await checking.ask('schedule', { to: 'savings', cents: 1500, delayMs: 500 }, { id: 'second' });

for await (const cents of savings.watch('balance')) {
  console.log(`savings: ${cents}`);
  if (cents >= 4000) break;
}
console.log(`checking: ${await checking.query('balance')}`);
await node.close();
