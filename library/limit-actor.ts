/**
 * The built-in actor that enforces the `limit` of one effect. `limit-permits.ts` is the node's side.
 *
 * A permit counts as `running` until its attempt ends, and as `recent` until a second after the attempt starts. Each request of a node
 * reports its totals and replaces the earlier report, so a lost request or answer leaks nothing.
 *
 * Guarantees:
 * - The stored totals of a holder are never below the permits that it can use, and no grant takes their sum above a limit.
 * - The permits of a silent holder expire. The leader measures that with its monotonic clock, so a new leader starts the lease again.
 * - Holders take turns: a free permit is reserved for the waiting holder whose last grant is the oldest.
 */
import type { ActorKind, Turn } from '../runtime/actor/actor.ts';
import type { ActorTurn } from '../runtime/actor/turn.ts';
import { minuteMs } from '../runtime/base/durations.ts';
import type { EffectLimit } from './actor-types.ts';

export interface PermitReport {
  readonly running: number;
  readonly recent: number;
  readonly wanted: number;
}

interface Request extends PermitReport {
  readonly kind: 'permits';
  /** Names one run of one node. */
  readonly holder: string;
  /** Rises with each request of the holder. */
  readonly seq: number;
  readonly timeoutMs: number;
  readonly limit: EffectLimit;
}

export interface LimitProtocol {
  readonly command: Request;
  readonly query: never;
  readonly notice: never;
  /** The number of new permits. */
  readonly answers: { readonly permits: number };
}

interface Holding extends Omit<Request, 'kind' | 'limit'> {
  readonly storedMs: number;
}

/** The uptime at which this leader last heard each holder, or first read it. */
type Heard = Map<string, number>;

/** An attempt starts within this time after its permit was requested, or not at all. */
export const startMsMax = 5_000;
/** A node uses no later answer. */
export const answerMsMax = startMsMax / 2;
/** The monotonic clocks of two machines may differ by this factor. */
export const driftFactor = 1.01;

/** A holder that is silent for longer has no permits reserved for it. */
const waitingMsMax = answerMsMax + 500;
/** The wall clock ends a lease this much later, so that frequent failovers cannot prolong it without limit. */
const wallMarginMs = minuteMs;
const storeEveryMs = wallMarginMs / 2;
/** The row holds the holders in the order of their turns. */
const holdingsKey = ['h'];

const leaseMs = (usedMs: number): number => (startMsMax + usedMs) * driftFactor + 1_000;

export const limitActor: ActorKind<LimitProtocol, Heard> = {
  kind: 'ringpost.limit',
  rowVersion: 1,
  control: { protects: 'actor' },
  runsOnFullDisk: () => true,
  activate: () => new Map(),
  query: () => null,
  command(turn: ActorTurn, request, heard) {
    turn.laterFeature = { name: 'Limits of effects', since: '0.4.0' };
    return grant(turn, request, heard);
  },
};

function grant(turn: Turn, { kind: _kind, limit, ...request }: Request, heard: Heard): number {
  const stored = turn.get<readonly Holding[]>(holdingsKey) ?? [];
  const before = stored.find(({ holder }) => holder === request.holder);
  if (before !== undefined && before.seq >= request.seq) return 0;

  heard.set(request.holder, turn.uptimeMs);
  const reported: Holding = { ...request, storedMs: turn.latestMs };
  const holdings = stored
    .map((each) => (each === before ? reported : unexpired(turn, each, heard)))
    .filter((each) => each !== null);
  if (before === undefined) holdings.push(reported);

  const sum = (count: keyof PermitReport): number => holdings.reduce((total, each) => total + each[count], 0);
  const free = Math.min((limit.running ?? Infinity) - sum('running'), (limit.perSecond ?? Infinity) - sum('recent'));
  const granted = shareOf(reported, holdings, free);

  // A node that waits asks often, and such a request writes nothing.
  const isCurrent =
    before !== undefined && isSameReport(before, reported) && turn.latestMs < before.storedMs + storeEveryMs;
  if (granted === 0 && isCurrent) return 0;

  const { running, recent, wanted } = reported;
  const own = { ...reported, running: running + granted, recent: recent + granted, wanted: wanted - granted };
  const ordered = granted === 0 ? holdings : [...holdings.filter((each) => each !== reported), own];
  const kept = ordered.filter((each) => each.holder !== request.holder || !isSameReport(each, noPermits));
  if (kept.length === 0) turn.delete(holdingsKey);
  else turn.put(holdingsKey, kept);

  for (const holder of heard.keys()) if (!kept.some((each) => each.holder === holder)) heard.delete(holder);
  return granted;
}

export const noPermits: PermitReport = { running: 0, recent: 0, wanted: 0 };

export const isSameReport = (a: PermitReport, b: PermitReport): boolean =>
  a.running === b.running && a.recent === b.recent && a.wanted === b.wanted;

/** Returns what still counts of another node's holding. */
function unexpired(turn: Turn, holding: Holding, heard: Heard): Holding | null {
  const { holder, recent, wanted, timeoutMs, storedMs } = holding;
  if (!heard.has(holder)) heard.set(holder, turn.uptimeMs);

  const silentMs = Math.max(turn.uptimeMs - heard.get(holder)!, turn.earliestMs - storedMs - wallMarginMs);
  if (silentMs > leaseMs(Math.max(timeoutMs, 1_000))) return null;
  return { ...holding, recent: silentMs > leaseMs(1_000) ? 0 : recent, wanted: silentMs > waitingMsMax ? 0 : wanted };
}

/** Deals the free permits to the waiting holders, one at a time. Returns the number that `own` gets. */
function shareOf(own: Holding, holdings: readonly Holding[], free: number): number {
  let left = free;
  for (let round = 0; round < own.wanted; round++) {
    for (const each of holdings) {
      if (each.wanted > round && --left < 0) return round + (holdings.indexOf(each) > holdings.indexOf(own) ? 1 : 0);
    }
  }
  return own.wanted;
}
