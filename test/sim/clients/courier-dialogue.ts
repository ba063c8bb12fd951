/** One dialogue of the simulated courier: its attempts, and the `keepAlive` and `renew` commands that accompany them. */
import { hash } from 'node:crypto';
import { mayDotBeSent } from '../../../actors/delivery/courier/dot-request.ts';
import {
  type AttemptResult,
  deliveryDomains,
  type Job,
  type RecipientResult,
} from '../../../actors/delivery/delivery-domain/protocol.ts';
import type { AskOptions } from '../../../runtime/actor/actor.ts';
import { OperationError } from '../../../runtime/base/errors.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import type { Dice } from '../../../library/simulator/random.ts';
import type { SimWorld } from '../world/sim-world.ts';
import type { Rcpt, Remote } from './remote.ts';

export const asCourier: AskOptions = { principal: { kind: 'node', id: 'courier' }, timeoutMs: 3_000 };
export const leaseMs = 8_000;
const keepAliveMs = 1_000;
const stallStepMs = 250;

/** The courier's process has ended. */
export class Died extends Error {}

export interface CourierParts {
  readonly world: SimWorld;
  readonly core: CoreApi;
  readonly remote: Remote;
  readonly dice: Dice;
  /** False for a courier of the release before dot records. */
  readonly recordsDots: boolean;
  /** Sleeps, and then waits while the machine is paused. @throws {Died} */
  readonly pause: (delayMs: number) => Promise<void>;
}

export class SimDialogue {
  readonly #o: CourierParts;
  readonly #queue: string;
  readonly #name: string;
  #jobs: readonly Job[] = [];
  #isStalled = false;
  #isOver = false;

  constructor(parts: CourierParts, queue: string, name: string) {
    this.#o = parts;
    this.#queue = queue;
    this.#name = name;
    this.#reportProgress().catch((error: unknown) => {
      if (!(error instanceof Died)) parts.world.oracle.fail(`courier: ${String(error)}`);
    });
  }

  end(): void {
    this.#isOver = true;
  }

  async send(jobs: readonly Job[]): Promise<AttemptResult[]> {
    this.#jobs = jobs;
    const results: AttemptResult[] = [];
    for (const job of jobs) results.push(await this.#attempt(job));
    return results;
  }

  async #reportProgress(): Promise<void> {
    const { core, pause, recordsDots, world } = this.#o;
    const [ref, dialogue] = [deliveryDomains.ref(this.#queue), this.#name];
    for (let tick = 1; ; tick++) {
      await pause(keepAliveMs);
      if (this.#isOver) return;
      if (this.#isStalled) continue;
      if (recordsDots) await orNull(core.ask(ref, { kind: 'keepAlive', dialogue } as const, asCourier));
      if (tick % 2 === 1) continue;
      await pause(0);
      const attempts = this.#jobs.map(({ itemId, attemptId }) => ({ itemId, attemptId }));
      const answer = await orNull(core.ask(ref, { kind: 'renew', dialogue, attempts, leaseMs } as const, asCourier));
      world.count('leases renewed', answer?.attemptIds.length ?? 0);
    }
  }

  /**
   * Sometimes the thread stands still while its node goes on. It wakes when another courier starts a retry, or else at a random
   * time, often just after its lease has ended: both are the moments at which a late request races with the queue.
   */
  async #mayStall(job: Job, chance: number): Promise<void> {
    const { dice, remote, pause } = this.#o;
    await pause(0);
    if (remote.isKind || !dice.chance(chance)) return;
    const opened = remote.timesOpened(job);
    this.#isStalled = true;
    let leftMs = dice.pick([dice.between(1_000, leaseMs), leaseMs + 500, 2 * leaseMs]);
    for (; leftMs > 0 && remote.timesOpened(job) === opened; leftMs -= stallStepMs) await pause(stallStepMs);
    this.#isStalled = false;
  }

  async #attempt(job: Job): Promise<AttemptResult> {
    const { world, core, dice, pause } = this.#o;
    const bytes = await orNull(core.readBody(job.body.hash));
    if (bytes === null) {
      // It would be handed the same job at once.
      await pause(500);
      return attemptResult(job, []);
    }
    if (hash('sha256', bytes, 'base64url') !== job.body.hash)
      world.oracle.fail(`the body of ${job.itemId} is not what was sent`);
    const first = attemptResult(job, await this.#offer(job));
    const deferred = first.recipients.filter(({ outcome }) => outcome === 'deferred');
    const isInDoubt = first.recipients.some(({ outcome }) => outcome === 'inDoubt');
    if (deferred.length === 0 || isInDoubt || dice.chance(0.3)) return first;
    if (deferred.length < first.recipients.length && !(await this.#settle(first))) return first;
    const recipients = job.recipients.filter(({ address }) => deferred.some((each) => each.address === address));
    const second = await this.#offer({ ...job, recipients });
    return attemptResult(job, second.length === 0 ? deferred : second);
  }

  async #settle(result: AttemptResult): Promise<boolean> {
    const { core, world } = this.#o;
    const answer = await orNull(
      core.ask(deliveryDomains.ref(this.#queue), { kind: 'settle', result } as const, asCourier),
    );
    if (answer?.go !== true) return false;
    world.oracle.outbound.committed(result);
    world.count('attempts settled in part', 1);
    return true;
  }

  /** One SMTP transaction with one server. Returns no results if the queue did not allow the dot. */
  async #offer(job: Job): Promise<RecipientResult[]> {
    const { world, core, remote, pause } = this.#o;
    await pause(0);
    const rcpts = await remote.open(job);
    await this.#mayStall(job, 0.04);
    const taken = rcpts.filter(({ verdict }) => verdict === 'taken');
    const refused = rcpts.filter(({ verdict }) => verdict !== 'taken').map(outcomeOf);
    if (taken.length === 0) return refused;
    world.oracle.outbound.requestsDot(job.attemptId);
    const go = await orNull(mayDotBeSent(core, this.#queue, job, asCourier));
    await pause(0);
    if (go === false) world.count('dots refused', 1);
    if (go !== true) return [];
    const outcome = (await remote.dot(job, taken)) ?? 'inDoubt';
    await this.#mayStall(job, 0.1);
    return [...refused, ...taken.map(({ address }) => resultOf(address, outcome))];
  }
}

/** Returns null when the cluster gives no answer. */
export async function orNull<T>(request: Promise<T>): Promise<T | null> {
  try {
    return await request;
  } catch (error) {
    if (!(error instanceof OperationError)) throw error;
    return null;
  }
}

function attemptResult({ itemId, attemptId }: Job, recipients: readonly RecipientResult[]): AttemptResult {
  const tls = { policy: 'none', outcome: 'none' };
  return {
    itemId,
    attemptId,
    recipients,
    source: null,
    mx: 'mx.example',
    ip: null,
    tls,
    dsnPassedOn: false,
    tookMs: 1,
  };
}

const replies: Readonly<Record<RecipientResult['outcome'], Omit<RecipientResult, 'address' | 'outcome'>>> = {
  delivered: { code: 250, enhanced: '2.0.0', text: 'ok' },
  failed: { code: 550, enhanced: '5.1.1', text: 'no' },
  inDoubt: { code: 0, enhanced: '', text: 'no reply' },
  deferred: { code: 451, enhanced: '4.7.1', text: 'later' },
};

const resultOf = (address: string, outcome: RecipientResult['outcome']): RecipientResult => ({
  address,
  outcome,
  ...replies[outcome],
});

const outcomeOf = ({ address, verdict }: Rcpt): RecipientResult =>
  resultOf(address, verdict === 'never' ? 'failed' : 'deferred');
