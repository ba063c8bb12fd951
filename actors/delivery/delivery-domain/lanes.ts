/**
 * Splits the queue of a busy domain into sub-queues, called lanes (`domains.<domain>.lanes`).
 *
 * An actor runs on one node, which limits its throughput. The domain's own queue accepts all mail and passes most of it on to
 * the other lanes, each of which is sent from the node that leads its shard.
 *
 *     example.com      takes all mail, knows resends, lends places and permits (`site.ts`); sends its share
 *     example.com/2    sends what it was handed, with permits of example.com
 */
import type { ItemId } from './protocol.ts';

export const lanesMax = 16;

/** Key of a lane; the first is the domain itself. */
export function laneKey(domain: string, lane: number): string {
  return lane <= 1 ? domain : `${domain}/${lane}`;
}

const poolMark = '/pool-';

/** Key of the sub-queue for a domain's mail that is sent from an IP pool. It shares the domain's limits, like a lane. */
export const poolQueueKey = (domain: string, pool: string): string => `${domain}${poolMark}${pool}`;

/** Returns the IP pool that a sub-queue is for, or null for any other queue. */
export function poolOfQueue(queue: string): string | null {
  const at = queue.indexOf(poolMark);
  return at < 0 ? null : queue.slice(at + poolMark.length);
}

/** The domain that a queue is for. No domain has a slash. */
export function domainOf(queue: string): string {
  const slash = queue.indexOf('/');
  return slash < 0 ? queue : queue.slice(0, slash);
}

/** Returns the queue that keeps the limits of this queue's domain. A provider has a further site (`providers.ts`). */
export function siteOf(queue: string): string {
  return domainOf(queue);
}

/** Ids end with chance, so lanes get alike. */
export function laneOf(itemId: ItemId, lanes: number): number {
  return 1 + (Number.parseInt(itemId.slice(-4), 36) % lanes);
}
