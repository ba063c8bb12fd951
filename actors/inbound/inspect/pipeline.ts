/**
 * Runs the inspectors of one connection, and combines their verdicts.
 *
 * Guarantees:
 * - Hooks run one at a time, in the order of the commands and then of the inspectors.
 * - Each hook has a deadline, and so do all hooks of one command together.
 * - The first objection decides. A hook that fails counts as a temporary objection.
 * - Without enforcement nothing is refused, deferred or filed as junk. The assessment then only says what would have happened.
 * - When the connection closes, the running hook is aborted and no other starts. `close` is the last hook that an inspector sees.
 *
 * `edge/smtp/` decides which clients are inspected, sends the replies and commits the message.
 */
import type { Clock } from '../../../runtime/base/clock.ts';
import { InvariantError } from '../../../runtime/base/invariant.ts';
import { type Assessment, nothingAssessed, withVerdict } from './assessment.ts';
import type {
  HookResult,
  Hooks,
  InspectedClient,
  InspectedMail,
  InspectedRecipient,
  InspectedSender,
  Inspector,
  Objection,
  Outcome,
  Step,
  Verdict,
} from './inspector.ts';
import { type SpamThresholds, withSpamDecision } from './spam-decision.ts';

export interface InspectionPolicy extends SpamThresholds {
  readonly isEnforced: boolean;
}

export interface PipelineContext {
  readonly clock: Clock;
  /** The inspectors that are turned on. They are loaded on first use. */
  inspectors(): Promise<readonly Inspector[]>;
  policy(): InspectionPolicy;
  /** Called for each verdict, enforced or not. */
  observed(verdict: Verdict): void;
  /** @throws {InvariantError} if that is the error, because it must stop the node */
  failed(inspector: string, hook: keyof Hooks, error: unknown): void;
}

export interface CheckResult {
  readonly inspector: string;
  readonly stage: keyof Hooks;
  /** From `CheckObserver.nowMs`. */
  readonly startMs: number;
  readonly verdict: Verdict | null | 'failed';
}

/** Sees each hook that has run, for tracing. */
export interface CheckObserver {
  nowMs(): number;
  checked(result: CheckResult): void;
}

interface OpenInspector {
  readonly inspector: Inspector;
  readonly hooks: Hooks;
}

type Call = (hooks: Hooks, step: Step, soFar: Assessment) => HookResult | undefined;

const defaultTimeoutMs = 30_000;
/** Half of what a client waits for the reply to a command, and to the end of data (RFC 5321 §4.5.3.2). */
export const commandMsMax = 150_000;
const dataMsMax = 300_000;

const unchecked: Objection = {
  kind: 'tryLater',
  enhanced: '4.3.0',
  text: 'The message could not be checked, try again later',
};

/** Node creates a signal when it is first read. That costs more than most hooks do, and only the external scanners read it. */
class HookStep implements Step {
  readonly findings: Step['findings'];
  readonly score: number;
  readonly isJunk: boolean;
  readonly #deadline: AbortController;

  constructor(deadline: AbortController, { findings, score, verdict }: Assessment) {
    this.findings = findings;
    this.score = score;
    this.isJunk = verdict === 'junk';
    this.#deadline = deadline;
  }

  get signal(): AbortSignal {
    return this.#deadline.signal;
  }
}

export class InspectionPipeline {
  readonly client: InspectedClient;
  readonly #context: PipelineContext;
  readonly #observer: CheckObserver | null;
  readonly #open: OpenInspector[] = [];
  #connection = nothingAssessed;
  #transaction = nothingAssessed;
  /** Settles when the hooks of all earlier commands have returned. */
  #queue: Promise<unknown>;
  #abortHook: ((reason: Error) => void) | null = null;
  #isClosed = false;
  /** True from `data` to `finished`. */
  #isDeciding = false;

  /** Starts the `connect` hooks. */
  constructor(context: PipelineContext, client: InspectedClient, observer: CheckObserver | null = null) {
    this.#context = context;
    this.#observer = observer;
    this.client = client;
    this.#queue = this.#connect(context.clock.monotonicMs() + commandMsMax);
  }

  /** True once the client has disconnected. It then receives no reply. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** The assessment of the current transaction so far. */
  get transaction(): Assessment {
    return this.#transaction;
  }

  mail(sender: InspectedSender): Promise<Assessment> {
    return this.#next(commandMsMax, async (endMs) => {
      this.#transaction = await this.#run('mail', this.#connection, endMs, (hooks, step) => hooks.mail?.(sender, step));
      return this.#transaction;
    });
  }

  rcpt(recipient: InspectedRecipient): Promise<Assessment> {
    return this.#next(commandMsMax, async (endMs) => {
      const result = await this.#run('rcpt', this.#transaction, endMs, (hooks, step) => hooks.rcpt?.(recipient, step));
      // A refused recipient leaves no mark on the message for the others.
      if (result.objection === null) this.#transaction = result;
      return result;
    });
  }

  unknownRecipient(): Promise<Assessment> {
    return this.#next(commandMsMax, (endMs) =>
      this.#run('unknownRecipient', this.#transaction, endMs, (hooks, step) => hooks.unknownRecipient?.(step)),
    );
  }

  /** The caller must call `finished` afterwards, whatever happens to the message. */
  data(mail: InspectedMail): Promise<Assessment> {
    this.#isDeciding = true;
    return this.#next(dataMsMax, async (endMs) => {
      const result = await this.#run('data', this.#transaction, endMs, (hooks, step, { bytes }) =>
        hooks.data?.(bytes === null ? mail : { ...mail, bytes }, step),
      );
      return withSpamDecision(result, mail.recipients, this.#context.policy());
    });
  }

  /** Reports the result of `data` to the inspectors. */
  finished({ objection, junk, findings, isEnforced }: Assessment, isCommitted: boolean): void {
    const accepted = junk === null ? 'accepted' : 'junk';
    const disposition = isCommitted ? accepted : objection?.kind === 'refuse' ? 'refused' : 'deferred';
    const outcome: Outcome = { disposition, findings, isEnforced };
    this.#notify('finished', (hooks) => hooks.finished?.(outcome));
    this.#isDeciding = false;
    if (this.#isClosed) this.#closeHooks();
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#abortHook?.(new Error('the client has disconnected'));
    if (!this.#isDeciding) this.#closeHooks();
  }

  #closeHooks(): void {
    void this.#queue.then(() => {
      this.#notify('close', (hooks) => hooks.close?.());
      this.#open.length = 0;
    });
  }

  /** The reply is already decided, so a hook that throws must not change it or keep the other hooks from running. */
  #notify(name: keyof Hooks, call: (hooks: Hooks) => void): void {
    for (const { inspector, hooks } of this.#open) {
      try {
        call(hooks);
      } catch (error) {
        this.#context.failed(inspector.name, name, error);
      }
    }
  }

  /** The deadline starts now, so that it includes the wait for earlier pipelined commands. */
  #next<Result>(msMax: number, work: (endMs: number) => Promise<Result>): Promise<Result> {
    const endMs = this.#context.clock.monotonicMs() + msMax;
    const result = this.#queue.then(() => work(endMs));
    // The caller handles a rejection. The queue must not keep the result, which may hold a message.
    const ignore = (): void => undefined;
    this.#queue = result.then(ignore, ignore);
    return result;
  }

  async #connect(endMs: number): Promise<void> {
    try {
      const inspectors = await this.#context.inspectors();
      if (this.#isClosed) return;
      for (const inspector of inspectors) this.#open.push({ inspector, hooks: inspector.open(this.client) });
    } catch (error) {
      // No later command could be checked either, so the client is told to connect again.
      const verdict = { ...this.#failure('pipeline', 'connect', error), closes: true };
      this.#connection = withVerdict(nothingAssessed, 'pipeline', verdict, this.#context.policy().isEnforced);
      return;
    }
    this.#connection = await this.#run('connect', nothingAssessed, endMs, (hooks, step) => hooks.connect?.(step));
  }

  async #run(name: keyof Hooks, before: Assessment, endMs: number, call: Call): Promise<Assessment> {
    const { isEnforced } = this.#context.policy();
    let assessment: Assessment = { ...before, isEnforced: isEnforced || before.objection !== null };
    for (const { inspector, hooks } of this.#open) {
      if (assessment.objection !== null || this.#isClosed) break;
      if (hooks[name] === undefined) continue;
      const startMs = this.#observer?.nowMs() ?? 0;
      try {
        const verdict = await this.#inTime(inspector, endMs, assessment, (step) => call(hooks, step, assessment));
        this.#observer?.checked({ inspector: inspector.name, stage: name, startMs, verdict });
        if (verdict === null) continue;
        assessment = withVerdict(assessment, inspector.name, verdict, isEnforced);
        this.#context.observed(verdict);
      } catch (error) {
        if (this.#isClosed && !(error instanceof InvariantError)) break;
        this.#observer?.checked({ inspector: inspector.name, stage: name, startMs, verdict: 'failed' });
        assessment = withVerdict(assessment, inspector.name, this.#failure(inspector.name, name, error), isEnforced);
      }
    }
    // The client will send the message again, so one that is not completely checked need not be stored.
    return this.#isClosed ? withVerdict(assessment, 'pipeline', unchecked, true) : assessment;
  }

  async #inTime(
    { timeoutMs = defaultTimeoutMs }: Inspector,
    endMs: number,
    assessment: Assessment,
    call: (step: Step) => HookResult | undefined,
  ): Promise<Verdict | null> {
    const { clock } = this.#context;
    const msMax = Math.min(timeoutMs, Math.ceil(endMs - clock.monotonicMs()));
    if (msMax <= 0) throw new Error('earlier checks used up the time for this command');
    const deadline = new AbortController();
    const result = call(new HookStep(deadline, assessment));
    if (!(result instanceof Promise)) return result ?? null;
    const aborted = Promise.withResolvers<never>();
    const abort = (reason: Error): void => {
      aborted.reject(reason);
      deadline.abort(reason);
    };
    const cancel = clock.after(msMax, () => abort(new Error(`no verdict within ${msMax} ms`)));
    this.#abortHook = abort;
    try {
      return await Promise.race([result, aborted.promise]);
    } finally {
      cancel();
      this.#abortHook = null;
    }
  }

  #failure(inspector: string, hook: keyof Hooks, error: unknown): Verdict {
    this.#context.failed(inspector, hook, error);
    const verdict: Verdict = { ...unchecked, reasons: [{ check: inspector, result: 'error' }] };
    this.#context.observed(verdict);
    return verdict;
  }
}
