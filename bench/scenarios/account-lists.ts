/** `account-lists`: the time of the admin calls behind the account pages of the console, on a node with many accounts. */
import { adminCall } from '../../drill/harness/admin-call.ts';
import { benchAddress, benchDomain } from '../load/recipients.ts';
import { median } from '../measure/medians.ts';
import type { Scenario } from './scenario.ts';
import { serverLabel, withServer } from './servers.ts';

const repeats = 20;

interface Call {
  readonly what: string;
  readonly endpoint: string;
  /** Gets another account for each repeat, so that no call finds its actors in memory because of the one before. */
  readonly argsOf: (address: string) => unknown;
}

const calls: readonly Call[] = [
  { what: 'first page of 50', endpoint: 'account-search', argsOf: () => ({}) },
  {
    what: 'any later page',
    endpoint: 'account-search',
    argsOf: (address) => ({ after: { domain: benchDomain, address } }),
  },
  { what: 'search, many matches', endpoint: 'account-search', argsOf: (address) => ({ prefix: address.slice(0, 4) }) },
  { what: 'search, one match', endpoint: 'account-search', argsOf: (address) => ({ prefix: address }) },
  { what: 'search, no match', endpoint: 'account-search', argsOf: (address) => ({ prefix: `t${address}` }) },
  { what: 'one account', endpoint: 'account-show', argsOf: (address) => ({ address }) },
];

async function timeMs(socketPath: string, endpoint: string, args: unknown): Promise<number> {
  const startMs = performance.now();
  await adminCall(socketPath, endpoint, args);
  return performance.now() - startMs;
}

export const accountLists: Scenario = {
  what: 'time to page through and search --accounts accounts on one node',
  defaults: { sessions: [], sizesKib: [], modes: [] },
  run(settings, progress) {
    progress(`creating ${settings.accounts} accounts`);
    return withServer({ ...settings, nodes: [1] }, 'ringpost', settings.accounts, async (server) => {
      const { socketPath = '' } = server;
      await server.settle();
      const rows: (string | number)[][] = [];
      for (const { what, endpoint, argsOf } of calls) {
        const times: number[] = [];
        for (let repeat = 0; repeat < repeats; repeat++) {
          const address = benchAddress(Math.floor(((repeat + 0.5) * settings.accounts) / repeats));
          times.push(await timeMs(socketPath, endpoint, argsOf(address)));
        }
        rows.push([what, median(times), Math.max(...times)]);
      }
      progress('removing one account');
      const removalMs = await timeMs(socketPath, 'account-remove', { address: benchAddress(settings.accounts - 1) });
      rows.push(['removing an account, once', removalMs, removalMs]);
      return {
        servers: [serverLabel(server)],
        tables: [
          { title: `${settings.accounts} accounts, ${repeats} calls each`, heads: ['call', 'p50 ms', 'max ms'], rows },
        ],
        verdicts: [],
        data: { rows },
      };
    });
  },
};
