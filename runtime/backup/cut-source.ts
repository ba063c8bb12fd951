/**
 * A `BackupSource` that reads a running cluster through any of its nodes. `../actor/cut/README.md` describes the protocol.
 *
 * It keeps no state about a cut, so one instance can continue what another began.
 */
import type { ActorRef } from '../actor/actor.ts';
import { badCutRequest } from '../actor/cut/codes.ts';
import { cutActorsByShard, type CutCommand, type CutProtocol, lockShard } from '../actor/cut/protocol.ts';
import type { Clock } from '../base/clock.ts';
import { OperationError } from '../base/errors.ts';
import { sleep } from '../base/waiting.ts';
import { clusterPort } from '../node/cluster-port.ts';
import type { BodyPlace } from '../node/stored-bodies.ts';
import type { RowKey } from '../store/keys.ts';
import type { CoreApi } from '../threads/core-api.ts';
import { locateBodies, readBodies, readPlaces } from './source-bodies.ts';
import type {
  BackupRow,
  BackupSource,
  ChangePage,
  ChangeRequest,
  ClusterFacts,
  CutChanges,
  RowPage,
  Section,
  SourceBody,
} from './source.ts';

export type CutCore = Pick<CoreApi, 'ask' | 'query' | 'readBody' | 'inspect' | 'shardCount'>;

const principal = { kind: 'node', id: 'backup' } as const;
/** Notices are paused during a step, so a step that waits for a failed node is abandoned early. */
const pausedStep = { principal, timeoutMs: 4_000 };
const otherStep = { principal, timeoutMs: 15_000 };
/** After this time, `begin` starts no further attempt and returns the transient error of the last one. */
const beginMsMax = 20_000;
/** Lets the notices that waited for a failed attempt through before the next one. */
const attemptDelayMs = 1_000;
/** A node that has just started or was just upgraded needs a moment to report its features. */
const featureWaitMs = 5_000;
/** A page is made of several reads of the core, until it reaches one of these limits. */
const pageReadsMax = 16;
const pageBytesMax = 1024 * 1024;
const cutIdLengthMax = 128;

export function cutSource(core: CutCore, clock: Clock): BackupSource {
  return new CutSource(core, clock);
}

class CutSource implements BackupSource {
  readonly #core: CutCore;
  readonly #clock: Clock;
  readonly #actors: readonly ActorRef<CutProtocol>[];

  constructor(core: CutCore, clock: Clock) {
    this.#core = core;
    this.#clock = clock;
    this.#actors = cutActorsByShard(core.shardCount);
  }

  /** @throws {OperationError} `featureOff`, not transient, while a node is too old for backups */
  async facts(): Promise<ClusterFacts> {
    const untilMs = this.#clock.monotonicMs() + featureWaitMs;
    for (;;) {
      try {
        return await clusterPort.backupFacts.call(this.#core, undefined);
      } catch (error) {
        if (!(error instanceof OperationError) || error.code !== 'featureOff') throw error;
        if (this.#clock.monotonicMs() >= untilMs) throw new OperationError({ ...error.data, transient: false });
      }
      await sleep(this.#clock, featureWaitMs / 10);
    }
  }

  /** @throws {OperationError} `cutInUse`, `featureOff`, or a transient error */
  async begin(cutId: string, replaces?: string): Promise<void> {
    if (cutId === '' || cutId.length > cutIdLengthMax) throw badCutRequest('cutId');
    // A leader without the feature would change rows without before-images.
    await this.facts();
    const untilMs = this.#clock.monotonicMs() + beginMsMax;
    for (;;) {
      try {
        return await this.#attempt(cutId, replaces ?? null);
      } catch (error) {
        const isTransient = error instanceof OperationError && error.transient;
        if (!isTransient || this.#clock.monotonicMs() >= untilMs) throw error;
      }
      await sleep(this.#clock, attemptDelayMs);
    }
  }

  async renew(cutId: string): Promise<void> {
    await settleAll(this.#actors.map((actor) => this.#core.query(actor, { kind: 'renew', cutId }, otherStep)));
  }

  async readRows(cutId: string, shard: number, section: Section, cursor: string | null): Promise<RowPage> {
    const actor = this.#actorOf(shard);
    const rows: BackupRow[] = [];
    const corrupt: RowKey[] = [];
    let next = cursor;
    for (let reads = 0, bytes = 0; reads < pageReadsMax && bytes < pageBytesMax; reads++) {
      const page = await this.#core.query(actor, { kind: 'read', cutId, section, cursor: next }, otherStep);
      rows.push(...page.rows);
      corrupt.push(...page.corrupt);
      for (const { key, value } of page.rows) bytes += key.length + value.byteLength;
      next = page.next;
      if (next === null) break;
    }
    return { rows, corrupt, next };
  }

  async changes(cutId: string, since: string | null): Promise<CutChanges | null> {
    const asked = since === null ? [this.#actorOf(lockShard)] : this.#actors;
    const query = { kind: 'changes', cutId, since } as const;
    const answers = await Promise.all(asked.map((actor) => this.#core.query(actor, query, otherStep)));
    const mark = answers[0]?.mark;
    return mark === undefined
      ? null
      : { mark, sections: this.#actors.map((_, shard) => answers[shard]?.sections ?? null) };
  }

  readChanges(shard: number, request: ChangeRequest): Promise<ChangePage | null> {
    return this.#core.query(this.#actorOf(shard), { kind: 'readChanges', ...request }, otherStep);
  }

  locateBodies(hashes: readonly string[]): Promise<readonly (BodyPlace | null)[]> {
    return locateBodies(this.#core, hashes);
  }

  readPlaces(places: readonly BodyPlace[]): AsyncIterable<Uint8Array> {
    return readPlaces(this.#core, places);
  }

  readBodies(hashes: readonly string[]): AsyncIterable<SourceBody> {
    return readBodies(this.#core, hashes);
  }

  async release(cutId: string, shard: number): Promise<void> {
    await this.#core.ask(this.#actorOf(shard), { kind: 'release', cutId }, otherStep);
  }

  async end(cutId: string): Promise<void> {
    await this.#askAll(this.#actors, { kind: 'end', cutId }, otherStep);
  }

  async #attempt(cutId: string, replaces: string | null): Promise<void> {
    const lock = this.#actorOf(lockShard);
    const others = this.#actors.filter((actor) => actor !== lock);
    // No shard is paused while another has no leader.
    await settleAll(this.#actors.map((actor) => this.#core.query(actor, { kind: 'probe' }, otherStep)));
    const { attempt, isComplete } = await this.#core.ask(lock, { kind: 'claim', cutId, replaces }, pausedStep);
    if (isComplete) return;
    try {
      await this.#askAll(others, { kind: 'prepare', cutId, attempt }, pausedStep);
      await this.#askAll(this.#actors, { kind: 'mark', cutId, attempt }, pausedStep);
      await this.#askAll(others, { kind: 'resume', cutId, attempt }, pausedStep);
    } catch (error) {
      // A shard that misses this ends the attempt at its deadline.
      await this.#askAll(this.#actors, { kind: 'abort', cutId, attempt }, pausedStep).catch(() => undefined);
      throw error;
    }
    // This completes the cut. If its outcome is unknown, the next claim reports it.
    await this.#core.ask(lock, { kind: 'resume', cutId, attempt }, pausedStep);
  }

  #askAll(actors: readonly ActorRef<CutProtocol>[], command: CutCommand, options: typeof otherStep): Promise<void> {
    return settleAll(actors.map((actor) => this.#core.ask(actor, command, options)));
  }

  #actorOf(shard: number): ActorRef<CutProtocol> {
    const actor = this.#actors[shard];
    if (actor === undefined) throw badCutRequest('shard');
    return actor;
  }
}

/** Waits for all calls. If some failed, it throws a permanent error in preference to a transient one. */
async function settleAll(calls: readonly Promise<unknown>[]): Promise<void> {
  const results = await Promise.allSettled(calls);
  const errors = results.flatMap((result) => (result.status === 'rejected' ? [result.reason as unknown] : []));
  if (errors.length === 0) return;
  throw errors.find((error) => !(error instanceof OperationError && error.transient)) ?? errors[0];
}
