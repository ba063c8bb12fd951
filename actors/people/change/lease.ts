/**
 * The holder's side of a lease from `actors/directory/changes/`.
 *
 * Guarantees, for every write that goes through `ask` of `actors/operations/calls/directory.ts`:
 * - The intent that covers the write is stored first.
 * - The write starts only shortly after a confirmed renewal, so it arrives before another holder starts.
 * - The lease is given back only after the write has ended.
 */
import type { AnswerTo } from '../../../runtime/actor/actor.ts';
import { machineTimeOf } from '../../../runtime/base/clock.ts';
import {
  type ErrorData,
  errorData,
  explained,
  fallback,
  OperationError,
  problemOf,
  tryLater,
} from '../../../runtime/base/errors.ts';
import { backoffMs, sleep } from '../../../runtime/base/waiting.ts';
import {
  type Change,
  changeList,
  type ChangesCommand,
  type ChangesProtocol,
  type LeaseId,
  renewEveryMs,
} from '../../directory/changes/protocol.ts';
import { describeChange, type Intent, type StoredIntent, titleOf } from './intent.ts';
import type { PeopleContext } from '../context.ts';

export interface Lease {
  /** Set for a lock-out that runs without the lease, to the reason why it has none. */
  readonly refusal?: OperationError;
  /** Adds normalised addresses or domains. @throws {OperationError} `changeInProgress` */
  cover(names: readonly string[]): Promise<void>;
  /** Makes the cluster finish the intent if `steps` is interrupted after a write. Inside another intent, it only runs the steps. */
  intending<Result>(intent: Intent, steps: () => Promise<Result>): Promise<Result>;
  write<Answer>(send: () => Promise<Answer>): Promise<Answer>;
}

/** Only `changing` makes one. */
export type Leased<Context extends PeopleContext = PeopleContext> = Context & { readonly lease: Lease };

/** For a dry run, and for a cluster with an older node. */
export const noLease: Lease = {
  cover: () => Promise.resolve(),
  intending: (_intent, steps) => steps(),
  write: (send) => send(),
};

/** Longer than the lease of a dead holder lasts. */
export const waitMsMax = 60_000;
const confirmedMsMax = 5_000;

/** @param attempt counts the requests that have met the same blocker @param ahead as the actor has answered */
export const pause = ({ clock }: PeopleContext, attempt: number, ahead = 0): Promise<void> =>
  sleep(clock, Math.max(backoffMs(2, attempt, 500), 5 * ahead));

export function tell<const Command extends ChangesCommand>(
  { core, principal }: Pick<PeopleContext, 'core' | 'principal'>,
  command: Command,
  timeoutMs?: number,
): Promise<AnswerTo<ChangesProtocol, Command>> {
  return core.ask<ChangesProtocol, Command>(changeList, command, { principal, ...(timeoutMs && { timeoutMs }) });
}

export function changeInProgress(blocker: Change | null): OperationError {
  if (blocker?.lastError == null) {
    const what = blocker === null ? 'Too many changes are' : `Another change (${describeChange(blocker)}) is`;
    return tryLater('changeInProgress', {
      problem: `${what} still running.`,
      fix: 'repeat this command later. "ringpost change list" shows the running changes.',
    });
  }
  return tryLater('changeInProgress', {
    problem: `An earlier change (${describeChange(blocker)}) cannot be finished: ${blocker.lastError.text}`,
    fix: `remove that cause and repeat this command, or run "ringpost change cancel ${blocker.id}".`,
  });
}

const leaseLost = (): OperationError =>
  tryLater('changeInterrupted', {
    problem: 'This change was interrupted. The cluster finishes what it has begun.',
    fix: 'run "ringpost change list", check the result, and repeat the command if necessary. "ringpost change cancel" stops it.',
  });

/** A failed step may say that it changed nothing, which is not true of the change that it belongs to. */
const asStepFailure = (error: ErrorData): ErrorData => ({
  ...error,
  text: error.text.replace(' Nothing was changed.', ''),
});

/** Keeps the code of the failure, because scripts match on it. */
function unfinished(id: string, intent: Intent, failure: ErrorData, cause: unknown): OperationError {
  const outcome = ['addAccount', 'addAddress', 'addGroup'].includes(intent.kind) ? 'finish or undo' : 'finish';
  const message = explained({
    problem: `${problemOf(failure)} The ${titleOf(intent)} has begun, and the cluster will ${outcome} it when it can.`,
    fix: `run "ringpost status" for the cause, and "ringpost change list" to follow it. "ringpost change cancel ${id}" stops it, but undoes nothing.`,
  });
  return new OperationError({ ...failure, ...message }, cause);
}

export class HeldLease implements Lease {
  readonly #isResumed: boolean;
  readonly #context: PeopleContext;
  readonly #id: LeaseId;
  readonly #names: Set<string>;
  readonly #writes = new Set<Promise<unknown>>();
  #confirmed = { monotonicMs: Number.NEGATIVE_INFINITY, wallMs: 0 };
  #cancelRenewal: () => void;
  #isOver = false;
  #intent: Intent | null = null;
  /** The intent that the actor has, or is being sent. Undefined if that is unknown. */
  #stored: { readonly intent: Intent | null; readonly done: Promise<void> } | undefined;
  readonly #finished = new Set<string>();
  #hasWritten = false;
  #failure: ErrorData | null = null;

  /** @param change as the actor has just granted it */
  constructor(context: PeopleContext, change: LeaseId & Pick<Change, 'names'>, isResumed: boolean) {
    this.#isResumed = isResumed;
    this.#context = context;
    this.#id = { id: change.id, round: change.round };
    this.#names = new Set(change.names);
    this.#stored = isResumed ? undefined : { intent: null, done: Promise.resolve() };
    this.#cancelRenewal = this.#renewLater();
  }

  async cover(wanted: readonly string[]): Promise<void> {
    const { clock } = this.#context;
    const names = wanted.filter((name) => !this.#names.has(name) && !this.#names.has(name.replace(/.*@/, '')));
    const startMs = clock.monotonicMs();
    for (let attempt = 0; names.length > 0; attempt++) {
      const claimed = await tell(this.#context, { kind: 'extend', ...this.#id, names });
      if (claimed.state === 'running') break;
      if (claimed.state !== 'waiting') throw leaseLost();
      // The blocker may be waiting for this change, so the later of the two stops early.
      const msMax = claimed.blocker !== null && claimed.blocker.id < this.#id.id ? waitMsMax / 6 : waitMsMax;
      if (clock.monotonicMs() - startMs > msMax) throw changeInProgress(claimed.blocker);
      await pause(this.#context, attempt);
    }
    for (const name of names) this.#names.add(name);
  }

  async intending<Result>(intent: Intent, steps: () => Promise<Result>): Promise<Result> {
    if (this.#intent !== null) return await steps();

    this.#intent = intent;
    this.#hasWritten = false;
    try {
      const result = await steps();
      this.#intent = null;
      this.#finished.add(titleOf(intent));
      return result;
    } catch (error) {
      const failure = asStepFailure(errorData(error));
      const isUnfinished = failure.transient
        ? this.#hasWritten || this.#isResumed
        : this.#hasWritten && !(intent.kind === 'request' && intent.endsAtRefusal);
      if (isUnfinished) this.#failure = failure;
      else this.#intent = null;

      // A bug is thrown as it is, so that it is logged.
      const isExplained = isUnfinished && error instanceof OperationError && error.transient;
      throw isExplained && error.code !== 'changeInterrupted' ? unfinished(this.#id.id, intent, failure, error) : error;
    }
  }

  async write<Answer>(send: () => Promise<Answer>): Promise<Answer> {
    await this.#storeIntent();
    while (!this.#isOver && this.#confirmedAgoMs() > confirmedMsMax)
      await this.#confirm({ kind: 'renew', ...this.#id });
    if (this.#isOver) throw leaseLost();

    const sent = send();
    this.#writes.add(sent);
    try {
      const answer = await sent;
      this.#hasWritten = true;
      return answer;
    } catch (error) {
      const { transient, code } = errorData(error);
      this.#hasWritten ||= transient && code !== 'storageFull' && code !== 'actorPaused';
      throw error;
    } finally {
      this.#writes.delete(sent);
    }
  }

  /** Gives the lease back. If the actor is unavailable, the lease expires. @param error of the work, if it failed outside an intent */
  async end(error?: unknown): Promise<void> {
    this.#isOver = true;
    await Promise.allSettled(this.#writes);
    this.#cancelRenewal();

    const isUntouched = this.#stored === undefined && error !== undefined && errorData(error).transient;
    const failure = this.#failure ?? (isUntouched ? errorData(error) : null);
    await tell(
      this.#context,
      { kind: 'end', ...this.#id, failure, finished: [...this.#finished] },
      confirmedMsMax,
    ).catch(fallback(null));
  }

  #storeIntent(): Promise<void> {
    const intent = this.#intent;
    if (this.#isOver) throw leaseLost();
    if (this.#stored?.intent === intent) return this.#stored.done;

    const { caller } = this.#context;
    // As JSON, because a field that is undefined would be stored as null.
    const stored: unknown = JSON.parse(JSON.stringify(intent && ({ ...intent, caller } satisfies StoredIntent)));
    // The requests that cannot refuse their arguments later are the removals and the rename.
    const mayGrant = intent?.kind === 'request' && intent.endsAtRefusal;
    const done = this.#confirm({
      kind: 'intend',
      ...this.#id,
      intent: stored,
      title: intent && titleOf(intent),
      mayGrant,
    }).catch((error: unknown) => {
      this.#stored = undefined;
      throw error;
    });
    this.#stored = { intent, done };
    return done;
  }

  async #confirm(command: ChangesCommand & { readonly kind: 'renew' | 'intend' }): Promise<void> {
    const { clock } = this.#context;
    const sent = { monotonicMs: clock.monotonicMs(), wallMs: machineTimeOf(clock) };
    if (!(await tell(this.#context, command)).isHeld) this.#isOver = true;
    else if (sent.monotonicMs >= this.#confirmed.monotonicMs) this.#confirmed = sent;
  }

  #confirmedAgoMs(): number {
    const { clock } = this.#context;
    // The monotonic clock stands still while the machine is suspended.
    return Math.max(clock.monotonicMs() - this.#confirmed.monotonicMs, machineTimeOf(clock) - this.#confirmed.wallMs);
  }

  #renewLater(): () => void {
    return this.#context.clock.after(renewEveryMs, () => {
      this.#cancelRenewal = this.#renewLater();
      void this.#confirm({ kind: 'renew', ...this.#id }).catch(fallback(null));
    });
  }
}
