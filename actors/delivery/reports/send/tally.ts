/**
 * Adds up the results of one thread in memory, and commits them to the outbox once a minute.
 *
 * A result is counted at most once. It is lost if the process crashes, or if the outbox stays unavailable during its commit.
 */
import { hash } from 'node:crypto';
import { FeatureCheck } from '../../../../runtime/node/feature-check.ts';
import { type CountedResult, reportOutbox } from '../../report-outbox/protocol.ts';
import { asNode, periodMsOf, type ReportContext, reportsFeature, tickMsOf } from '../context.ts';

export type Result = Omit<CountedResult, 'rowId' | 'count'>;

export const tallyLimits = {
  rowsMax: 5_000,
  charactersMax: 4 * 1024 * 1024,
  /** Of one row with its policy. */
  rowCharactersMax: 8 * 1024,
  rowsPerCommitMax: 200,
} as const;

/** Keeps an unavailable outbox from delaying a shutdown. */
const stopMsMax = 2_000;

export class Tally {
  readonly #context: ReportContext;
  readonly #feature: FeatureCheck;
  #counts = new Map<string, Result & { count: number }>();
  #characters = 0;
  #cancelTimer: (() => void) | null = null;

  constructor(context: ReportContext) {
    this.#context = context;
    this.#feature = new FeatureCheck(context.core, context.clock, reportsFeature);
  }

  add(result: Result): void {
    const key = `${result.type} ${result.domain} ${result.policy} ${result.row}`;
    const known = this.#counts.get(key);
    if (known !== undefined) return void known.count++;
    const { rowsMax, charactersMax, rowCharactersMax } = tallyLimits;
    if (
      key.length > rowCharactersMax ||
      this.#counts.size >= rowsMax ||
      this.#characters + key.length > charactersMax
    ) {
      return this.#countDropped('limit', 1);
    }
    this.#counts.set(key, { ...result, count: 1 });
    this.#characters += key.length;
    const { clock, setting } = this.#context;
    this.#cancelTimer ??= clock.after(tickMsOf(setting), () => void this.#commit(asNode.timeoutMs));
  }

  stop(): Promise<void> {
    this.#cancelTimer?.();
    return this.#commit(stopMsMax);
  }

  async #commit(timeoutMs = stopMsMax): Promise<void> {
    const { core, log, setting } = this.#context;
    let pending = [...this.#counts.values()].map((each) => ({ ...each, rowId: hash('sha256', each.row, 'base64url') }));
    this.#counts = new Map();
    this.#characters = 0;
    this.#cancelTimer = null;
    try {
      while (pending.length > 0 && (await this.#feature.isOn())) {
        const results = pending.slice(0, tallyLimits.rowsPerCommitMax);
        const command = { kind: 'add', periodMs: periodMsOf(setting), results } as const;
        const { dropped } = await core.ask(reportOutbox, command, { ...asNode, timeoutMs });
        this.#countDropped('limit', dropped);
        pending = pending.slice(results.length);
      }
    } catch (error) {
      // The commit may have succeeded, so a new command could count its results twice.
      log.warn({ err: error }, 'could not store results for DMARC or TLS reports');
    }
    this.#countDropped(
      'unavailable',
      pending.reduce((sum, { count }) => sum + count, 0),
    );
  }

  #countDropped(reason: 'limit' | 'unavailable', count: number): void {
    if (count > 0) this.#context.core.count('ringpost_aggregate_results_dropped_total', { reason }, count);
  }
}
