/**
 * Moves one body: registers a name, uploads, reads the object back, and only then commits the location.
 *
 * A crash between these steps leaves a registered name, whose object the shard deletes when the upload has expired. Uploads are
 * paced by `objects.rate`. A body that keeps failing is postponed, so that it does not hold up the others.
 */
import { hourMs } from '../../base/durations.ts';
import { type ErrorData, OperationError, problemOf } from '../../base/errors.ts';
import { backoffMs } from '../../base/waiting.ts';
import type { NodeProblem } from '../../node/cluster-port.ts';
import type { Candidate } from '../../tiering/protocol.ts';
import { uploadFailing } from './codes.ts';
import { asProblem } from './health.ts';
import { newName, shardFolder } from './names.ts';
import type { ObjectKey } from './objects.ts';
import type { Policy, TierParts } from './parts.ts';

const postponedMax = 1_000;
const reportedFailuresMin = 4;

interface Postponement {
  readonly failures: number;
  readonly untilMs: number;
  readonly error: ErrorData;
}

export class Uploader {
  readonly #p: TierParts;
  readonly #pause: (delayMs: number) => Promise<void>;
  readonly #postponed = new Map<string, Postponement>();
  /** The earliest start of the next upload, by the monotonic clock. */
  #nextStartMs = 0;
  /** The number of bodies whose location was committed. */
  moved = 0;

  /** @param pause may resolve early if the settings change or the node stops */
  constructor(parts: TierParts, pause: (delayMs: number) => Promise<void>) {
    this.#p = parts;
    this.#pause = pause;
  }

  async move(shard: number, { hash, sizeBytes }: Candidate, key: ObjectKey, policy: Policy): Promise<void> {
    const { calls, objects, clock, random, readBody } = this.#p;
    const isWanted = (): boolean => this.#p.policy()?.url === key.url;
    if (clock.monotonicMs() < (this.#postponed.get(hash)?.untilMs ?? 0) || !isWanted()) return;
    await this.#pace(sizeBytes, policy.bytesPerSecond);
    if (!isWanted()) return;
    const bytes = await readBody(hash).catch((error: unknown) => {
      if (!(error instanceof OperationError)) throw error;
      // A missing body was deleted since the plan.
      if (error.code !== 'bodyMissing') this.#postpone(hash, error);
      return null;
    });
    if (bytes === null) return;

    const name = newName(shardFolder(policy.clusterId, key, shard), random);
    await calls.beginUpload(shard, name);
    const outline = await objects.upload(key, { name, hash, sizeBytes }, bytes).catch(async (error: unknown) => {
      if (error instanceof OperationError) this.#postpone(hash, error);
      // If this fails too, the upload expires.
      await Promise.allSettled([calls.abandonUpload(shard, name)]);
      throw error;
    });
    this.#postponed.delete(hash);
    // A recall may have begun meanwhile.
    if (!isWanted()) return await calls.abandonUpload(shard, name);
    const location = { name, sizeBytes, keyId: key.id, ...(outline === null ? {} : { outline }) };
    if (await calls.commitUpload(shard, { hash, location })) this.moved++;
  }

  /** Forgets the bodies that were due when a complete round began, and did not fail in it. They are no longer candidates. */
  forgetDueBefore(startedMs: number): void {
    for (const [hash, { untilMs }] of this.#postponed) if (untilMs < startedMs) this.#postponed.delete(hash);
  }

  settingsChanged(): void {
    this.#nextStartMs = 0;
    for (const [hash, each] of this.#postponed) this.#postponed.set(hash, { ...each, untilMs: 0 });
  }

  problems(): NodeProblem[] {
    const [first, ...others] = [...this.#postponed].filter(([, { failures }]) => failures >= reportedFailuresMin);
    if (first === undefined) return [];
    const error = uploadFailing(first[0], problemOf(first[1].error));
    return [asProblem(error.data, others.length === 0 ? '' : ` (and ${others.length} more)`)];
  }

  async #pace(sizeBytes: number, bytesPerSecond: number): Promise<void> {
    if (bytesPerSecond === 0) return;
    const nowMs = this.#p.clock.monotonicMs();
    const startMs = Math.max(nowMs, this.#nextStartMs);
    this.#nextStartMs = startMs + (1_000 * sizeBytes) / bytesPerSecond;
    if (startMs > nowMs) await this.#pause(startMs - nowMs);
  }

  #postpone(hash: string, error: OperationError): void {
    const failures = (this.#postponed.get(hash)?.failures ?? 0) + 1;
    if (failures === 1 && this.#postponed.size >= postponedMax) return;
    const untilMs = this.#p.clock.monotonicMs() + backoffMs(250, 2 * failures, hourMs);
    this.#postponed.set(hash, { failures, untilMs, error: error.data });
  }
}
