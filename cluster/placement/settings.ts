/** The timings and limits of the mover, each with its reason. */

export interface MoverSettings {
  /** The next look after something was done. A small copy takes some milliseconds, so 256 shards grow in seconds. */
  readonly stepMsMin: number;
  /** Doubled up to this while there is nothing to do but wait. */
  readonly stepMsMax: number;
  /** Of the time, for looks: one at 256 shards costs 1 to 3 ms, and while copies move something always wakes the mover. */
  readonly lookShareMax: number;
  /** Snapshots that one leader's node offers to one other node at once. It sends a few, and the rest keep it busy until the next check. */
  readonly copiesToNodeMax: number;
  /** The same for empty shards, counted apart. They cost only frames and disk flushes, which shards that move together share. */
  readonly emptyCopiesToNodeMax: number;
  /** Shards that change their leader at once: each of them serves nobody for a round trip or two. */
  readonly transfersMax: number;
  /**
   * The same of a node that is to lead nothing. All at once would each wait for the elections of all: up to 0.4 s for 170 on a busy
   * machine. With fewer, all may not be gone within the second that the others give it (`handOverMs` of liveness).
   */
  readonly urgentTransfersMax: number;
  /** A node that has just come back is left alone for so long: it may go again, and has caches to fill. */
  readonly steadyMs: number;
  /** Who has just begun to lead keeps it for so long, so that two nodes with different maps cannot play ball. */
  readonly settledMs: number;
  /** After a transfer that came to nothing. Each try stops the shard for up to 3 s (`transferMsMax` of the groups). */
  readonly transferAgainMs: number;
  /** A learner that is ready waits so long for a second one before it makes an even number of voters alone. */
  readonly pairMsMax: number;
  /** Between two questions whether this node is still a member of shards that it should not have. */
  readonly leftoverMs: number;
  /** Entries by which a node that keeps up may be behind what is committed, since answers are on their way. */
  readonly lagEntriesMax: number;
}

export const moverSettings: MoverSettings = {
  stepMsMin: 25,
  stepMsMax: 250,
  lookShareMax: 0.015,
  copiesToNodeMax: 16,
  emptyCopiesToNodeMax: 64,
  transfersMax: 8,
  urgentTransfersMax: 24,
  steadyMs: 3_000,
  settledMs: 1_000,
  transferAgainMs: 10_000,
  pairMsMax: 30_000,
  leftoverMs: 2_000,
  lagEntriesMax: 64,
};

const roundTripMsPerFactor = 100;
const concurrencyFactorMax = 4;

/**
 * Returns the settings for links with this round trip. A move takes several round trips, so on slow links more of them must
 * overlap. The snapshot sender and its throttle still limit the bytes in flight.
 */
export function settingsForRoundTrip(settings: MoverSettings, roundTripMs: number): MoverSettings {
  const factor = Math.min(concurrencyFactorMax, 1 + Math.floor(roundTripMs / roundTripMsPerFactor));
  if (factor === 1) return settings;
  return {
    ...settings,
    copiesToNodeMax: factor * settings.copiesToNodeMax,
    transfersMax: factor * settings.transfersMax,
    urgentTransfersMax: factor * settings.urgentTransfersMax,
  };
}
