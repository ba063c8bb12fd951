// Tests accounts.ts on three simulated nodes, under crashes and partitions: node accounts-simulation.ts [seed] [runs]
import { ActorError } from 'ringpost/runtime';
import { simulate } from 'ringpost/testing';
import { account } from './accounts.ts';

// After a transient error, the command may or may not have run. Its ID makes the retry safe.
async function retry(call: () => Promise<void>): Promise<void> {
  for (;;) {
    try {
      return await call();
    } catch (error) {
      if (!(error instanceof ActorError && error.transient)) throw error;
    }
  }
}

const [seed, runs] = process.argv.slice(2).map(Number);

await simulate({
  kinds: [account],
  seed,
  runs,
  async workload({ actor, random, sleep }) {
    const ledger = ['ann', 'bob', 'eve'].map((name) => ({ name, cents: 10_000 }));
    const pick = () => ledger[Math.floor(random() * ledger.length)]!;
    for (const { name, cents } of ledger) await retry(() => actor(account, name).ask('deposit', cents, { id: 'open' }));
    for (let i = 0; i < 50; i++) {
      const [from, to] = [pick(), pick()];
      const payer = actor(account, from.name);
      const transfer = { to: to.name, cents: 1 + Math.floor(random() * 100) };
      const options = { id: `transfer-${i}` };
      if (random() < 0.5) await retry(() => payer.ask('transfer', transfer, options));
      else await retry(() => payer.ask('schedule', { ...transfer, delayMs: 500 }, options));
      from.cents -= transfer.cents;
      to.cents += transfer.cents;
      await sleep(random() * 400);
    }
    return ledger;
  },
  async invariant({ actor }, ledger) {
    for (const { name, cents } of ledger) {
      const balance = await actor(account, name).query('balance');
      if (balance !== cents) throw new Error(`${name} has ${balance} cents instead of ${cents}.`);
    }
  },
  onRun: (run) => console.log(`seed ${run.seed} passed, faults: ${run.faults.length}`),
});
