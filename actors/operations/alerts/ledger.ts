/**
 * The state of the alerts that all nodes share: what has fired, who has been told, and what is silenced.
 *
 * It must change without a quorum, so it is not in the replicated log. Every node keeps a copy, and `merge` gives the same result in
 * any order: an episode only moves from firing to resolved, and a receiver's progress only grows.
 */
import { z } from 'zod';
import { dayMs } from '../../../runtime/base/durations.ts';

/** What a receiver has been told about an episode. */
export const told = { nothing: 0, firing: 1, resolved: 2 } as const;

export const alertSchema = z.object({
  /** A newer node may know further names. */
  alert: z.string(),
  /** Null if the alert is about the whole cluster. */
  node: z.string().nullable(),
  severity: z.string(),
  summary: z.string(),
  fix: z.string(),
  /** When the condition was first seen. */
  startedMs: z.int().min(0).max(8e15),
});

const episodeSchema = alertSchema.extend({
  id: z.string(),
  resolvedMs: z.int().min(0).max(8e15).nullable(),
  updatedMs: z.number(),
  /** Receiver id -> a value of `told`. A receiver that is absent is owed nothing. */
  receivers: z.record(z.string(), z.number()),
});

const silenceSchema = z.object({
  /** The name of an alert, or `all`. */
  alert: z.string(),
  /** Null for every node. */
  node: z.string().nullable(),
  untilMs: z.int().min(0).max(8e15),
  reason: z.string(),
  updatedMs: z.number(),
});

export const ledgerSchema = z.object({ episodes: z.array(episodeSchema), silences: z.array(silenceSchema) });

export type Alert = Readonly<z.infer<typeof alertSchema>>;
/** One alert from its firing to its resolution. */
export type Episode = Readonly<z.infer<typeof episodeSchema>>;
export type Silence = Readonly<z.infer<typeof silenceSchema>>;

export interface Ledger {
  readonly episodes: readonly Episode[];
  readonly silences: readonly Silence[];
}

export const emptyLedger: Ledger = { episodes: [], silences: [] };
export const silenceMsMax = 30 * dayMs;

/** An undelivered resolution is retried this long. A node that was away for longer brings back no old episodes. */
const episodeKeptMs = dayMs;
const resolvedKeptMax = 100;

export const keyOf = ({ alert, node }: Pick<Alert, 'alert' | 'node'>): string => `${alert} ${node ?? ''}`;

export const isFiring = ({ resolvedMs }: Episode): boolean => resolvedMs === null;

export function isSilenced({ silences }: Ledger, { alert, node }: Alert, nowMs: number): boolean {
  return silences.some(
    (silence) =>
      silence.untilMs > nowMs && [alert, 'all'].includes(silence.alert) && [node, null].includes(silence.node),
  );
}

export function merge(ledgers: readonly Ledger[], nowMs: number): Ledger {
  const episodes = new Map<string, Episode>();
  const silences = new Map<string, Silence>();
  for (const ledger of ledgers) {
    for (const episode of ledger.episodes) episodes.set(episode.id, mergeEpisode(episodes.get(episode.id), episode));
    // A silence from a clock that was far ahead would last that much longer, and override later ones.
    for (const silence of ledger.silences.filter(({ updatedMs }) => updatedMs < nowMs + dayMs)) {
      const known = silences.get(keyOf(silence)) ?? silence;
      const isNewer = (silence.updatedMs - known.updatedMs || silence.untilMs - known.untilMs) >= 0;
      if (isNewer) silences.set(keyOf(silence), silence);
    }
  }
  const recent = [...episodes.values()]
    .filter(({ updatedMs }) => Math.abs(nowMs - updatedMs) < episodeKeptMs)
    .sort((a, b) => a.startedMs - b.startedMs || a.id.localeCompare(b.id));
  const resolved = recent.filter((episode) => !isFiring(episode)).sort((a, b) => b.updatedMs - a.updatedMs);
  const surplus = new Set(resolved.slice(resolvedKeptMax));
  return {
    episodes: recent.filter((episode) => !surplus.has(episode)),
    // A lifted silence stays as long as any copy of the original could still apply.
    silences: [...silences.values()].filter(({ updatedMs }) => nowMs - updatedMs < silenceMsMax),
  };
}

function mergeEpisode(a: Episode | undefined, b: Episode): Episode {
  if (a === undefined) return b;
  const receivers = { ...a.receivers };
  for (const [id, progress] of Object.entries(b.receivers)) receivers[id] = Math.max(receivers[id] ?? 0, progress);
  const order = Number(isFiring(a)) - Number(isFiring(b)) || b.updatedMs - a.updatedMs;
  return { ...(order > 0 ? b : a), receivers };
}
