/** The nodes that have source addresses: whether they are up, and the queues that are offered to them. */
import type { Turn, View } from '../../../runtime/actor/actor.ts';
import { dayMs } from '../../../runtime/base/durations.ts';
import { type NamedAddress, offersMax, type PoolsCommand, reportIntervalMs, silenceMsMax } from './protocol.ts';

export interface NodeRow {
  readonly node: string;
  readonly sources: readonly NamedAddress[];
  readonly seenMs: number;
  readonly isUp: boolean;
}

/** The period in which reports have arrived without a gap. */
interface ListeningRow {
  readonly sinceMs: number;
  readonly lastMs: number;
}

const listeningKey = ['h'];
const nodeKey = (node: string) => ['n', node];
const offersKey = (node: string) => ['o', node];
const nodesMax = 1_000;
/** The addresses of a node that is gone are listed as down for this long. */
const keptMs = 7 * dayMs;

export const nodeRows = (view: View): NodeRow[] =>
  view.range<NodeRow>({ prefix: ['n'], limit: nodesMax }).map(({ value }) => value);

export const hasOffers = (view: View, node: string): boolean => view.get(offersKey(node)) !== undefined;

/** Returns the queues that were offered to the reporting node. */
export function report(turn: Turn, command: PoolsCommand & { readonly kind: 'report' }): readonly string[] {
  const { node, sources, isOpen, offers } = command;
  if (sources.length === 0) turn.delete(nodeKey(node));
  else turn.put(nodeKey(node), { node, sources, seenMs: turn.nowMs, isUp: isOpen } satisfies NodeRow);
  markSilentNodes(turn);
  for (const [target, queues] of offers) {
    if (turn.get<NodeRow>(nodeKey(target))?.isUp !== true) continue;
    const offered = new Set([...(turn.get<string[]>(offersKey(target)) ?? []), ...queues]);
    turn.put(offersKey(target), [...offered].slice(0, offersMax));
  }
  const queues = turn.get<string[]>(offersKey(node));
  if (queues !== undefined) turn.delete(offersKey(node));
  return queues ?? [];
}

/** Silence counts only while reports arrive. After an outage of this actor's own shard, all nodes would otherwise seem down. */
function markSilentNodes(turn: Turn): void {
  const { nowMs } = turn;
  const before = turn.get<ListeningRow>(listeningKey);
  const sinceMs =
    before !== undefined && Math.abs(nowMs - before.lastMs) <= 3 * reportIntervalMs ? before.sinceMs : nowMs;
  turn.put(listeningKey, { sinceMs, lastMs: nowMs } satisfies ListeningRow);
  for (const row of nodeRows(turn)) {
    if (!row.isUp && nowMs - row.seenMs > keptMs) turn.delete(nodeKey(row.node));
    // A report from the future is one of a clock that was ahead.
    if (!row.isUp || nowMs - Math.max(row.seenMs > nowMs + silenceMsMax ? 0 : row.seenMs, sinceMs) <= silenceMsMax)
      continue;
    turn.put(nodeKey(row.node), { ...row, isUp: false } satisfies NodeRow);
    turn.delete(offersKey(row.node));
  }
}
