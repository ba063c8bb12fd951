/** This node's view of the others, from their latest bulletins. */
import type { Bulletins } from '../../../runtime/node/alerts-port.ts';
import { type Bulletin, parseBulletin } from './bulletin.ts';
import type { Ledger } from './ledger.ts';

export interface Peers {
  readonly self: string;
  readonly clusterId: string;
  /** Those of dead peers too: the last word of a notifier says what it has sent. */
  readonly ledgers: readonly Ledger[];
  /** The bulletins of the peers that are up and whose checks run. */
  readonly current: ReadonlyMap<string, Bulletin>;
  /** The other peers. One that is up runs an older release, is starting, or has a worker that hangs. */
  readonly silent: readonly { readonly node: string; readonly isAlive: boolean }[];
}

export const noPeers: Peers = { self: '', clusterId: '', ledgers: [], current: new Map(), silent: [] };

/** A check can take this long beyond its interval when it waits for nodes that do not answer. */
const checkMsMax = 30_000;

export function peersOf({ self, clusterId, peers }: Bulletins, checkEveryMs: number): Peers {
  const ledgers: Ledger[] = [];
  const current = new Map<string, Bulletin>();
  for (const { node, isAlive, text, ageMs } of peers) {
    const bulletin = text === null ? null : parseBulletin(text);
    if (bulletin === null) continue;
    ledgers.push(bulletin.ledger);
    if (isAlive && ageMs < 2 * checkEveryMs + checkMsMax) current.set(node, bulletin);
  }
  const silent = peers.filter(({ node }) => !current.has(node)).map(({ node, isAlive }) => ({ node, isAlive }));
  return { self, clusterId, ledgers, current, silent };
}
