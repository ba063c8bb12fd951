/** The IP pool actor. `protocol.ts` states its contract. */
import type { ActorKind, Turn, View } from '../../../runtime/actor/actor.ts';
import { refused } from '../../../runtime/base/errors.ts';
import { type CommandTable, runCommand } from '../../../runtime/actor/command-table.ts';
import { hasOffers, type NodeRow, nodeRows, report } from './nodes.ts';
import {
  defaultPolicy,
  ipPools,
  type Pool,
  type PoolPolicy,
  type PoolsAnswers,
  type PoolsCommand,
  type PoolsProtocol,
  silenceMsMax,
} from './protocol.ts';
import { setDay, take, warmUpOf } from './warm-up.ts';

const policyKey = (pool: string) => ['p', pool];
const policiesMax = 200;

const policyOf = (view: View, pool: string): PoolPolicy => view.get<PoolPolicy>(policyKey(pool)) ?? defaultPolicy;
const configuredNames = (view: View): string[] =>
  view.range({ prefix: ['p'], limit: policiesMax }).map(({ key }) => String(key[1]));

const commands: CommandTable<Turn, PoolsCommand, PoolsAnswers> = {
  report(turn, command) {
    const queues = report(turn, command);
    return { pools: poolsOf(turn, nodeRows(turn)), queues };
  },

  take: (turn, command) => take(turn, command, policyOf(turn, command.pool).warmUp),

  configure(turn, { pool, changes }) {
    if (turn.get(policyKey(pool)) === undefined && configuredNames(turn).length >= policiesMax) {
      throw refused('tooManyPools', {
        problem: `At most ${policiesMax} pools can have a policy.`,
        fix: 'remove an unused one with "ringpost pool reset".',
      });
    }
    const known = list(turn).map(({ name }) => name);
    for (const alternative of [changes.fallback, changes.overflow]) {
      const other = alternative?.startsWith('pool:') === true ? alternative.slice('pool:'.length) : null;
      if (other === null || (other !== pool && known.includes(other))) continue;
      throw refused('unknownPool', {
        problem: `${other} is not the name of another pool.`,
        fix: 'use default, wait, or another name that "ringpost pool list" shows.',
      });
    }
    turn.put(policyKey(pool), { ...policyOf(turn, pool), ...changes } satisfies PoolPolicy);
    return list(turn).find(({ name }) => name === pool)!;
  },

  reset(turn, { pool }) {
    const changed = turn.get(policyKey(pool)) !== undefined;
    turn.delete(policyKey(pool));
    return { changed };
  },

  setDay(turn, { address, day }) {
    const holders = (): Pool[] =>
      list(turn).filter(({ addresses }) => addresses.some((one) => one.address === address));
    if (holders().length === 0) {
      throw refused('unknownSourceAddress', {
        problem: `No node has reported the source address ${address}.`,
        fix: 'use an address that "ringpost pool list" shows, or add it to courier.sources and restart its node.',
      });
    }
    setDay(turn, address, day);
    return holders();
  },
};

export const ipPoolsKind: ActorKind<PoolsProtocol> = {
  kind: ipPools.kind,
  rowVersion: 1,
  // The couriers need it to empty the queues.
  runsOnFullDisk: () => true,
  command: (turn, command) => runCommand(commands, turn, command),
  query: (view, query) => (query.kind === 'list' ? list(view) : hasOffers(view, query.node)),
};

/** Only a report marks a node as down, and there may have been none since the node failed. */
function list(view: View): Pool[] {
  const nodes = nodeRows(view).map((row) => ({ ...row, isUp: row.isUp && view.nowMs - row.seenMs <= silenceMsMax }));
  return poolsOf(view, nodes);
}

function poolsOf(view: View, nodes: readonly NodeRow[]): Pool[] {
  const sources = nodes.flatMap(({ node, isUp, sources: own }) => own.map((source) => ({ ...source, node, isUp })));
  const byName = Map.groupBy(sources, ({ name }) => name);
  return [...new Set([...byName.keys(), ...configuredNames(view)])].sort().map((name) => {
    const policy = policyOf(view, name);
    const addresses = (byName.get(name) ?? []).map(({ address, node, isUp }) => {
      return { address, node, isUp, warmUp: warmUpOf(view, address, policy.warmUp) };
    });
    return { name, hasPolicy: policy !== defaultPolicy, ...policy, addresses };
  });
}
