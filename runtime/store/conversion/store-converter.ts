/**
 * Converts the rows of a running store in the background: to frames, to encrypted frames, or to a new data key.
 *
 *     wait for all nodes -> raise the data format -> add a data key -> write the record -> rewrite all rows
 *                        -> erase the journal -> destroy old data keys -> rewrite the file -> delete the record
 *
 * Each step is durable before the next begins, and the next step follows from what is on disk. A start after a crash therefore
 * continues by the same rules. The three steps before the last remove what the rows left behind, and run only with encryption.
 */
import type { Clock } from '../../base/clock.ts';
import { type ErrorData, OperationError } from '../../base/errors.ts';
import { invariant } from '../../base/invariant.ts';
import { Sleeper } from '../../base/waiting.ts';
import type { Logger } from '../../observe/logger.ts';
import { type DataDirectory, framedFormatVersion } from '../data-directory.ts';
import type { JournaledStore } from '../journaled-store.ts';
import type { RowKey } from '../keys.ts';
import type { LmdbStore } from '../lmdb-store.ts';
import { clearKeyId } from '../sealing/frame.ts';
import type { FramedStore } from '../sealing/framed-store.ts';
import type { KeyRing } from '../sealing/key-ring.ts';
import type { SpaceGuard } from '../space-guard.ts';
import type { StoreCompactor } from '../store-compactor.ts';
import { type ConversionRecord, emptyRecord, readRecord, shareOf, writeRecord } from './conversion-record.ts';
import { conversionFailed, conversionRunning, keyRotationUnfinished } from './errors.ts';
import { keyInUse, pendingRotation } from './key-rotation.ts';

/** Checkpoints wait for a step, so it is kept short. */
const stepBytesMax = 1024 * 1024;
const stepRows = { min: 32, max: 1_000 } as const;
/** The figures of the record are saved after this many steps. */
const stepsPerRecord = 32;
const upgradeCheckMs = 1_000;
const retryMs = 10_000;

export interface StoreConverterOptions {
  readonly directory: Pick<DataDirectory, 'header' | 'raiseFormat'>;
  readonly lmdb: LmdbStore;
  readonly framed: FramedStore;
  readonly ring: KeyRing;
  readonly tree: Pick<JournaledStore, 'eraseOldRecords'>;
  readonly compactor: () => Promise<Pick<StoreCompactor, 'measure' | 'start' | 'ended' | 'state'>>;
  /** True once all nodes of the cluster support frames. */
  readonly isAllowed: () => boolean;
  readonly guard: Pick<SpaceGuard, 'isLow'>;
  readonly clock: Clock;
}

export interface ConversionSettings {
  readonly bytesPerSecond: number;
  readonly log: Pick<Logger, 'info' | 'warn' | 'error'>;
}

export type ConversionPhase = 'waitingForUpgrade' | 'rewritingRows' | 'rewritingFiles' | 'waitingForSpace' | 'failed';

export interface ConversionStatus {
  readonly phase: ConversionPhase;
  /** An estimate for the rows or, after them, for the files: 0 to 1. */
  readonly share: number;
  readonly doneRows: number;
  readonly doneBytes: number;
  /** The free space that the rewrite of the file waits for. Null if it is the rows that wait, or nothing. */
  readonly neededBytes: number | null;
  /** The failure that is being retried. */
  readonly error: ErrorData | null;
}

type Activity = Pick<ConversionStatus, 'phase'> & Partial<Pick<ConversionStatus, 'neededBytes' | 'error'>>;

export class StoreConverter {
  readonly #o: StoreConverterOptions;
  #settings: ConversionSettings | undefined;
  #record: ConversionRecord | null;
  #activity: Activity = { phase: 'rewritingRows' };
  #running: Promise<void> | undefined;
  #fileShare: () => number = () => 0;
  #stepRows: number = stepRows.min;
  #steps = 0;
  /** Saves erasing the journal again at each retry of the cleanup. */
  #isJournalErased = false;
  #isStopped = false;
  readonly #sleeper: Sleeper;

  constructor(options: StoreConverterOptions) {
    this.#o = options;
    this.#sleeper = new Sleeper(options.clock);
    this.#record = readRecord(options.framed);
  }

  /** Null if there is nothing to convert. */
  get status(): ConversionStatus | null {
    if (this.#nextStep() === null) return null;
    const record = this.#record ?? emptyRecord;
    const share = this.#o.framed.state.cursor === null ? this.#fileShare() : shareOf(record);
    const { doneRows, doneBytes } = record;
    return { share, doneRows, doneBytes, neededBytes: null, error: null, ...this.#activity };
  }

  /** Starts or resumes whatever is due. Resolves when nothing is left, or after `stop`; it never rejects. */
  run(settings: ConversionSettings): Promise<void> {
    this.#settings = settings;
    return this.#runAfter(Promise.resolve());
  }

  /**
   * Begins to re-encrypt all rows under a new data key. Resolves when that would continue after a crash.
   * @throws {OperationError} `storeNotEncrypted`, `keyRotationUnfinished`, `conversionRunning`
   */
  async reencrypt(): Promise<void> {
    const { ring, framed } = this.#o;
    keyInUse(ring);
    if (this.#running !== undefined || this.#nextStep() !== null || this.#isStopped) throw conversionRunning();
    // The key that is being replaced must not wrap a new data key.
    const pending = pendingRotation(ring);
    if (pending !== null) throw keyRotationUnfinished(pending.newFingerprint);
    // Drops a key that an interrupted call added.
    if (ring.keyIds.length > 1) ring.keepOnly(framed.state.keyId);
    const begun = this.#beginPass(ring.addKey());
    // The caller receives any failure.
    void this.#runAfter(begun.catch(() => undefined));
    await begun;
  }

  /** Resolves when the current step has ended. Stop the compactor too, because that step may be its compaction. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#sleeper.wake();
    await this.#running;
  }

  get #given(): ConversionSettings {
    invariant(this.#settings, '`run` is called before any step');
    return this.#settings;
  }

  #runAfter(first: Promise<void>): Promise<void> {
    this.#running ??= first.then(async () => {
      for (let step = this.#nextStep(); step !== null && !this.#isStopped; step = this.#nextStep()) {
        await step().catch((error: unknown) => this.#failed(error));
      }
      this.#running = undefined;
    });
    return this.#running;
  }

  #nextStep(): (() => Promise<void>) | null {
    const { framed, ring } = this.#o;
    const { cursor, isFramed, keyId } = framed.state;
    if (cursor !== null) return () => this.#rewriteRows(cursor as RowKey);
    if (!isFramed || (ring.storeKey !== undefined && keyId === clearKeyId)) return () => this.#beginWhenAllowed();
    return this.#record === null ? null : () => this.#cleanUp();
  }

  async #beginWhenAllowed(): Promise<void> {
    const { directory, ring, isAllowed } = this.#o;
    if (directory.header.formatVersion < framedFormatVersion && !isAllowed()) {
      this.#activity = { phase: 'waitingForUpgrade' };
      return await this.#pause(upgradeCheckMs);
    }
    directory.raiseFormat(framedFormatVersion);
    this.#given.log.info({ isEncrypting: ring.storeKey !== undefined }, 'converting the store in the background');
    // A crash may have left a key that no pass has used yet.
    await this.#beginPass(ring.storeKey === undefined ? clearKeyId : (ring.keyIds[0] ?? ring.addKey()));
  }

  async #beginPass(keyId: number): Promise<void> {
    const { lmdb, framed } = this.#o;
    const { sizeBytes, reusableBytes } = lmdb.stats();
    this.#activity = { phase: 'rewritingRows' };
    this.#isJournalErased = false;
    await this.#save({ ...emptyRecord, totalRows: lmdb.rowCount, totalBytes: sizeBytes - reusableBytes });
    await framed.beginPass(keyId);
  }

  async #rewriteRows(cursor: RowKey): Promise<void> {
    const { lmdb, framed, guard, clock } = this.#o;
    const { bytesPerSecond, log } = this.#given;
    // A step copies pages before it frees any, and the remaining space is needed for deletions.
    if (guard.isLow()) return await this.#waitForSpace(null);
    this.#activity = { phase: 'rewritingRows' };
    const startedMs = clock.monotonicMs();
    await lmdb.warmAfter(cursor === '' ? undefined : cursor, this.#stepRows);
    const { rows, bytes, damaged, isLast } = await framed.stepPass({ rowsMax: this.#stepRows, bytesMax: stepBytesMax });
    if (damaged.length > 0) {
      log.error({ rows: damaged.length }, 'corrupt rows were not converted. Fix: run "ringpost store verify".');
    }
    const before = this.#record ?? emptyRecord;
    this.#record = { ...before, doneRows: before.doneRows + rows, doneBytes: before.doneBytes + bytes };
    if (isLast) return;
    if (++this.#steps % stepsPerRecord === 0) await this.#save(this.#record);
    // Prefetch no more rows than the next step is likely to take.
    const fitting = Math.floor((rows * stepBytesMax) / bytes);
    this.#stepRows = Math.max(stepRows.min, Math.min(stepRows.max, 2 * rows, fitting));
    // Pausing for at least as long as the step took leaves half of a slow or busy disk to mail.
    const tookMs = clock.monotonicMs() - startedMs;
    await this.#pause(Math.max(tookMs, (1_000 * bytes) / bytesPerSecond - tookMs));
  }

  async #cleanUp(): Promise<void> {
    const { framed, tree, ring } = this.#o;
    const { isEncrypted, keyId } = framed.state;
    if (isEncrypted) {
      if (this.#activity.phase === 'rewritingRows') this.#activity = { phase: 'rewritingFiles' };
      if (!this.#isJournalErased) await tree.eraseOldRecords();
      this.#isJournalErased = true;
      if (ring.keyIds.length > 1) ring.keepOnly(keyId);
      if (this.#isStopped || !(await this.#rewriteFile())) return;
    }
    await this.#save(null);
    this.#given.log.info({ isEncrypted }, 'the conversion of the store is complete');
  }

  /** Free pages hold old values, and only a new file is without them. Returns false if it has to be tried again. */
  async #rewriteFile(): Promise<boolean> {
    const compactor = await this.#o.compactor();
    // A compaction that an operator started may have copied rows before they were converted.
    await compactor.ended();
    if (this.#isStopped) return false;
    const { hasEnoughSpace, neededBytes, liveBytes } = compactor.measure();
    if (!hasEnoughSpace) {
      await this.#waitForSpace(neededBytes);
      return false;
    }
    this.#activity = { phase: 'rewritingFiles' };
    compactor.start();
    this.#fileShare = () => Math.min(0.99, (compactor.state?.copiedBytes ?? 0) / liveBytes);
    const error = (await compactor.ended())?.error ?? null;
    this.#fileShare = () => 0;
    if (error === null) return true;
    if (error.code !== 'compactionOutOfSpace') throw new OperationError(error);
    await this.#waitForSpace(neededBytes);
    return false;
  }

  #waitForSpace(neededBytes: number | null): Promise<void> {
    if (this.#activity.phase !== 'waitingForSpace') {
      const fix = 'free up space on the disk of the data directory; "ringpost store status" shows how much';
      this.#given.log.warn({ neededBytes }, `the conversion of the store is waiting for disk space. Fix: ${fix}.`);
    }
    this.#activity = { phase: 'waitingForSpace', neededBytes };
    return this.#pause(retryMs);
  }

  async #failed(cause: unknown): Promise<void> {
    if (this.#isStopped) return;
    const { data } = cause instanceof OperationError ? cause : conversionFailed(cause);
    if (this.#activity.error?.text !== data.text)
      this.#given.log.error({ err: cause }, 'the conversion of the store failed and will be retried');
    this.#activity = { phase: 'failed', error: data };
    await this.#pause(retryMs);
  }

  async #save(record: ConversionRecord | null): Promise<void> {
    await writeRecord(this.#o.framed, record);
    this.#record = record;
  }

  #pause(ms: number): Promise<void> {
    if (this.#isStopped) return Promise.resolve();
    return this.#sleeper.sleep(ms);
  }
}
