// An order as a workflow: reserve, charge, wait for the warehouse, and ship. Otherwise it undoes what it has done.
import { ActorError, defineActor, defineEffect, defineWorkflow, type EffectContext } from 'ringpost/runtime';

const serviceUrl = process.env['SERVICE_URL'] ?? 'http://127.0.0.1:2599';

// After a crash a step runs again, with the same key. The service then returns its first answer.
async function post(path: string, input: unknown, { idempotencyKey, actorKey, signal }: EffectContext) {
  const response = await fetch(`${serviceUrl}/${path}`, {
    method: 'POST',
    headers: { 'Idempotency-Key': idempotencyKey },
    body: JSON.stringify({ order: actorKey, input }),
    signal,
  });
  if (response.status === 402) throw new ActorError('declined', 'The card was declined.');
  if (!response.ok) throw new Error(`The service answered ${response.status}.`);
  return await response.text();
}

export const stock = defineActor({
  name: 'stock',
  commands: {
    add(turn, count: number) {
      const left = (turn.get<number>('left') ?? 0) + count;
      if (left < 0) throw new ActorError('soldOut', `${turn.key} is sold out.`);
      turn.put('left', left);
    },
  },
  queries: {
    left: (view) => view.get<number>('left') ?? 0,
  },
});

export const checkout = defineWorkflow({
  name: 'checkout',
  steps: {
    charge: defineEffect({ timeoutMs: 3000, run: (cents: number, context) => post('charge', cents, context) }),
    refund: defineEffect({ timeoutMs: 3000, run: (receipt: string, context) => post('refund', receipt, context) }),
    ship: defineEffect({ timeoutMs: 3000, run: (parcel: string, context) => post('ship', parcel, context) }),
  },
  signals: ['packed'],
  async run(flow, { item, cents, waitMs }: { item: string; cents: number; waitMs: number }) {
    await flow.ask(stock, item, 'add', -1);
    let receipt: string | undefined;
    try {
      receipt = await flow.step('charge', cents);
      const packed = await flow.waitForSignal<string>('packed', { timeoutMs: waitMs });
      if (packed === undefined) throw new ActorError('notPacked', 'The warehouse did not answer in time.');
      return await flow.step('ship', packed.value);
    } catch (error) {
      await flow.withoutCancel(async () => {
        if (receipt !== undefined) await flow.step('refund', receipt);
        await flow.ask(stock, item, 'add', 1);
      });
      throw error;
    }
  },
});
