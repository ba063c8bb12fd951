/** `account-changes`: the time to add, rename and remove one account, among 1,000 and among 100,000. Every tenth is on an alias. */
import { setTimeout as sleep } from 'node:timers/promises';
import { adminCall } from '../../drill/harness/admin-call.ts';
import { limits } from '../../runtime/base/limits.ts';
import { mapBounded } from '../../runtime/base/map-bounded.ts';
import { benchAddresses, benchDomain } from '../load/recipients.ts';
import { median } from '../measure/medians.ts';
import type { RunningServer } from '../peers/server.ts';
import type { Scenario } from './scenario.ts';
import { serverLabel, withServer } from './servers.ts';

const fewAccounts = 1_000;
const repeats = 15;
const growthMax = 3;
const steps = ['add', 'rename', 'remove'] as const;

type Times = Record<(typeof steps)[number], number>;

async function addAlias({ socketPath = '' }: RunningServer, member: string): Promise<void> {
  const alias = { address: `list-${member}`, targets: [member, 'friend@outside.test'], type: 'alias', keep: null };
  await adminCall(socketPath, 'address-add', alias);
}

async function changeOne(server: RunningServer, repeat: number): Promise<Times> {
  const timeMs = async (endpoint: string, args: unknown): Promise<number> => {
    const startMs = performance.now();
    await adminCall(server.socketPath ?? '', endpoint, args);
    return performance.now() - startMs;
  };

  const address = `new${repeat}@${benchDomain}`;
  const newAddress = `re${address}`;
  // Hashing a password would hide the rest of the time.
  const account = { address, password: null, withoutPassword: true, displayName: '', quotaBytes: null };
  const add = await timeMs('account-add', account);
  await addAlias(server, address);
  const rename = await timeMs('account-rename', { address, newAddress });
  return { add, rename, remove: await timeMs('account-remove', { address: newAddress }) };
}

export const accountChanges: Scenario = {
  what: 'time to add, rename and remove an account among 1,000 and among --accounts',
  defaults: { sessions: [], sizesKib: [], modes: [] },
  run(settings, progress) {
    const single = { ...settings, nodes: [1] };
    progress(`creating ${fewAccounts} and ${settings.accounts} accounts`);
    return withServer(single, 'ringpost', fewAccounts, (few) =>
      withServer(single, 'ringpost', settings.accounts, async (many) => {
        progress('creating aliases');
        await mapBounded(benchAddresses(fewAccounts / 10, 10), 16, (member) => addAlias(few, member));
        await mapBounded(benchAddresses(Math.floor(settings.accounts / 10), 10), 16, (member) =>
          addAlias(many, member),
        );
        // A new shard marks its index as complete within this time.
        await sleep(limits.activationIdleMs / 2);

        const rounds: { readonly few: Times; readonly many: Times }[] = [];
        for (let repeat = 0; repeat < repeats; repeat++)
          rounds.push({ few: await changeOne(few, repeat), many: await changeOne(many, repeat) });

        const rows = steps.map((step): [string, number, number, number] => {
          const fewMs = median(rounds.map((round) => round.few[step]));
          const manyMs = median(rounds.map((round) => round.many[step]));
          return [step, fewMs, manyMs, manyMs / fewMs];
        });
        const heads = ['step', `ms among ${fewAccounts}`, `ms among ${settings.accounts}`, 'ratio'];
        return {
          servers: [serverLabel(many)],
          tables: [{ title: `medians of ${repeats} alternating calls`, heads, rows }],
          verdicts: rows.map(([step, , , growth]) => ({
            holds: growth <= growthMax,
            text: `${step}: ${growth.toFixed(2)} times as long (target: ${growthMax} or less)`,
          })),
          data: { rows },
        };
      }),
    );
  },
};
