/**
 * The protocol of the IP pool actor. It knows which node has which source addresses, and counts the mail of addresses that warm up.
 *
 * A pool is a name in `courier.sources`. A queue announces its work only on the node that leads it, so the courier there offers the
 * queue to the nodes that have the pool. They fetch its mail themselves. Offers are hints: a queue repeats its announcement.
 */
import { defineActor } from '../../../runtime/actor/actor.ts';

export const poolNamePattern = /^[a-z0-9][a-z0-9-]{0,31}$/;

/** What a pool does with mail that it cannot send. `default` is the usual address of a node. */
export type Alternative = 'default' | 'wait' | `pool:${string}`;

export interface PoolPolicy {
  /** Applies while no node of the pool is up. */
  readonly fallback: Alternative;
  /** Applies when the addresses that are up have used their warm-up allowance for the day. */
  readonly overflow: Alternative;
  /** Messages per address for each day of the warm-up. Empty: no warm-up. */
  readonly warmUp: readonly number[];
}

export const defaultPolicy: PoolPolicy = { fallback: 'default', overflow: 'wait', warmUp: [] };

export const standardWarmUp = [
  50, 100, 200, 500, 1_000, 2_000, 5_000, 10_000, 20_000, 50_000, 100_000, 200_000, 500_000, 1_000_000,
] as const;

export interface PoolAddress {
  readonly address: string;
  readonly node: string;
  readonly isUp: boolean;
  /** Null if the address has no limit. `day` starts at 1. */
  readonly warmUp: { readonly day: number; readonly allowance: number; readonly sent: number } | null;
}

export interface Pool extends PoolPolicy {
  readonly name: string;
  /** False while the pool has the default policy, because none was set. */
  readonly hasPolicy: boolean;
  readonly addresses: readonly PoolAddress[];
}

export interface NamedAddress {
  readonly name: string;
  readonly address: string;
}

/** Permits that were taken on one day (since 1970, in UTC) and not used. */
export interface Refund {
  readonly day: number;
  readonly byAddress: readonly (readonly [address: string, mails: number])[];
}

export type PoolsCommand =
  /** The heartbeat of a courier. A node that is drained or stopping is not open. */
  | {
      readonly kind: 'report';
      readonly node: string;
      readonly sources: readonly NamedAddress[];
      readonly isOpen: boolean;
      readonly offers: readonly (readonly [node: string, queues: readonly string[]])[];
    }
  /** Chooses one of `addresses` per IP version, and takes permits for up to `mails` messages from each. */
  | {
      readonly kind: 'take';
      readonly pool: string;
      readonly addresses: readonly string[];
      readonly mails: number;
      readonly refund: Refund | null;
    }
  | { readonly kind: 'configure'; readonly pool: string; readonly changes: Partial<PoolPolicy> }
  /** Restores the default policy. */
  | { readonly kind: 'reset'; readonly pool: string }
  /** Moves an address to a day of the warm-up. Null ends its warm-up. */
  | { readonly kind: 'setDay'; readonly address: string; readonly day: number | null };

export type PoolsQuery = { readonly kind: 'list' } | { readonly kind: 'hasOffers'; readonly node: string };

export interface PoolsAnswers {
  /** `queues` are the offers to the reporting node. */
  report: { readonly pools: readonly Pool[]; readonly queues: readonly string[] };
  take: { readonly addresses: readonly string[]; readonly mails: number; readonly day: number };
  configure: Pool;
  reset: { readonly changed: boolean };
  setDay: readonly Pool[];
  list: readonly Pool[];
  hasOffers: boolean;
}

export interface PoolsProtocol {
  command: PoolsCommand;
  query: PoolsQuery;
  notice: never;
  answers: PoolsAnswers;
}

export const ipPools = defineActor<PoolsProtocol>('ip-pools').ref('cluster');

export const reportIntervalMs = 2_000;
/** A node is down after this long without a report. */
export const silenceMsMax = 10_000;
/** Queues that can wait for one node to fetch them. */
export const offersMax = 5_000;
