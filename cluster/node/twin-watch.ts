/**
 * What a node does about twins, which are processes with its identity on a copy of its disk.
 *
 * Guarantees: before a node listens or serves, it asks where it ran last whether it still runs there. After a move it keeps asking for a
 * week. A copy that learns of its original stops, and its directory refuses later starts. The original logs the twin, reports a
 * problem, and writes a boot record, by which its cluster rejects the twin from then on.
 * Leaves to others: the verdict (`../mesh/twin-guard.ts`), the files (`../identity/whereabouts.ts`).
 */
import { createHmac, timingSafeEqual } from 'node:crypto';
import { resolve } from 'node:path';
import { minuteMs } from '../../runtime/base/durations.ts';
import { explained } from '../../runtime/base/errors.ts';
import { abortAtDeadline } from '../../runtime/base/waiting.ts';
import { formatTime } from '../../runtime/cli/units.ts';
import { formatHostPort } from '../../runtime/config/host-ports.ts';
import type { Listener } from '../../runtime/config/listeners.ts';
import { isLoopback } from '../../runtime/config/loopback.ts';
import type { NodeProblem } from '../../runtime/node/cluster-port.ts';
import type { CoreParts } from '../../runtime/node/core.ts';
import { isRehearsal } from '../../runtime/node/rehearsal.ts';
import type { Logger } from '../../runtime/observe/logger.ts';
import type { Marks } from '../identity/boot-records.ts';
import { directoryIsCopy } from '../identity/codes.ts';
import type { Identity } from '../identity/identity-files.ts';
import {
  afterStart,
  type FormerSite,
  formerMsMax,
  isSamePlace,
  readWhereabouts,
  type Site,
  type Whereabouts,
  writeCopyMarker,
  writeWhereabouts,
} from '../identity/whereabouts.ts';
import { parseAddress, type Place } from '../mesh/addresses.ts';
import { firstAddress } from '../mesh/advertised-address.ts';
import type { DialOutcome } from '../mesh/dial-attempt.ts';
import type { Cancellable } from '../mesh/dialler.ts';
import type { Hello } from '../mesh/hello.ts';
import { probe } from '../mesh/probe.ts';
import type { Twin, TwinGuard, Verdict } from '../mesh/twin-guard.ts';
import type { WebSocketTransport } from '../mesh/websocket-transport.ts';

/**
 * Takes a line of text to `TwinWatch.answer` of whatever node listens there.
 * @returns the answer, which is any text if another program listens there, or null if there is none
 */
export type AskListener = (place: Place, question: string, signal: AbortSignal) => Promise<string | null>;

export interface TwinWatchOptions {
  readonly parts: Pick<CoreParts, 'self' | 'clock' | 'directory' | 'fatal'>;
  readonly log: Logger;
  readonly marks: Marks;
  readonly identity: () => Identity;
  readonly address: () => string;
  /** The listeners that `askListener` can talk to. */
  readonly listeners: readonly Listener[];
  readonly askListener: AskListener | undefined;
  readonly mesh: () => { readonly transport: Pick<WebSocketTransport, 'askSelfAt'>; readonly twins: TwinGuard };
  /** Writes a boot record, and has the cluster record it. */
  readonly markAgain: () => Promise<void>;
}

/** `other`: that place is not the original's any more. */
type Finding = Verdict | 'other' | 'silent';

interface Timeouts {
  /** Passes in full only if the machine does not even refuse the connection. */
  readonly connectMs: number;
  /** Allows for a busy original, and for a delay before its SMTP greeting. */
  readonly answerMs: number;
}

const afterMove: Timeouts = { connectMs: 2_000, answerMs: 10_000 };
/** Each restart pays these if a firewall or a load balancer holds the node's own address. */
const withoutMove: Timeouts = { connectMs: 200, answerMs: 2_000 };
/** The checks become rarer as the move gets older. */
const askAgainMs = { min: 2_000, max: 5 * minuteMs, share: 0.01 } as const;
/** As long as the status shows other refusals. */
const problemMs = 10 * minuteMs;

export class TwinWatch {
  readonly #o: TwinWatchOptions;
  #whereabouts: Whereabouts | null = null;
  #started = { atMs: 0, monotonicMs: 0 };
  #last: { readonly problem: NodeProblem; readonly atMs: number } | null = null;
  #cancel: () => void = () => undefined;
  readonly #stopping = new AbortController();

  constructor(options: TwinWatchOptions) {
    this.#o = options;
  }

  get #isStopped(): boolean {
    return this.#stopping.signal.aborted;
  }

  /** The latest move, as a hello reports it. */
  get move(): Pick<Hello, 'movedMs' | 'movedIncarnation'> {
    const moved = this.#whereabouts?.moved ?? null;
    if (moved === null || this.#since(moved.atMs) >= formerMsMax) return { movedMs: null };
    return { movedMs: this.#since(moved.atMs), movedIncarnation: moved.incarnation };
  }

  /** Call this before the mesh listens. @throws {OperationError} `nodeIsCopy` */
  async check(): Promise<void> {
    const { parts, identity, marks } = this.#o;
    const { clock, directory, self } = parts;
    this.#started = { atMs: clock.nowMs(), monotonicMs: clock.monotonicMs() };
    // A rehearsal has an identity of its own, and must not contact the machines that its files name.
    if (isRehearsal()) return;

    const site = this.#site();
    const stored = await readWhereabouts(directory.path);
    // Earlier releases recorded only the address.
    const isFirstStart = marks.incarnation === 1;
    const remembered = isFirstStart ? '' : identity().nodes.find(({ id }) => id === self)?.address;
    const before = stored ?? { site: { ...site, address: remembered || site.address }, moved: null, former: [] };
    const after = afterStart(before, site, this.#started.atMs, marks.incarnation);

    if (!isFirstStart) {
      // The last place is asked even without a move, because its address may lead to the original. A loopback address cannot: a twin
      // there is a copy that took the port while this node was down.
      const hasMoved = !isSamePlace(before.site, site);
      const last = {
        address: !hasMoved && stored !== null && isLocal(site.address) ? '' : before.site.address,
        listener: before.site.listener === site.listener ? '' : before.site.listener,
      };
      const older = after.former.filter((each) => before.former.includes(each));
      const findings = await Promise.all([
        this.#ask(last, 0, hasMoved ? afterMove : withoutMove),
        ...older.map((former) => this.#ask(former, this.#since(former.leftMs), withoutMove)),
      ]);
      const original = findings.find(isOriginal);
      if (original !== undefined) throw await this.#recordCopy(`it answered at ${original.where}`);
    }

    this.#whereabouts = after;
    if (JSON.stringify(after) !== JSON.stringify(stored)) await this.#save(after);
    this.#askLater();
  }

  /** Records an address that the machine has got since the start, so that a later copy asks there. */
  async noteAddress(): Promise<void> {
    const site = this.#site();
    if (this.#whereabouts === null || this.#whereabouts.site.machine === site.machine) return;
    this.#whereabouts = { ...this.#whereabouts, site };
    await this.#save(this.#whereabouts);
  }

  stop(): void {
    this.#stopping.abort();
    this.#cancel();
  }

  /** Stops this node, whose original is running. */
  isCopy(evidence: string): void {
    if (this.#isStopped) return;
    this.stop();
    void this.#recordCopy(evidence).then(this.#o.parts.fatal);
  }

  /** A twin has contacted this node or one of its peers. */
  met({ address }: Twin, verdict: 'copy' | 'rival', isNew: boolean): void {
    this.#report(address, verdict, isNew);
    if (isNew) this.#o.markAgain().catch((err: unknown) => this.#o.log.warn({ err }, 'could not write a boot record'));
  }

  /** Answers a question that a listener of the application has received. Returns null unless it is signed with this node's key. */
  answer(question: string): string | null {
    const [, text, signature = ''] = /^([\w-]+)\.([\w-]{43})$/.exec(question) ?? [];
    if (text === undefined || !timingSafeEqual(Buffer.from(signature), Buffer.from(this.#sign(text)))) return null;
    const twin = JSON.parse(Buffer.from(text, 'base64url').toString()) as Twin;
    return this.#sign(`${text} ${this.#o.mesh().twins.meet(twin)}`);
  }

  problems(): NodeProblem[] {
    const last = this.#last;
    return last !== null && this.#o.parts.clock.monotonicMs() - last.atMs < problemMs ? [last.problem] : [];
  }

  #site(): Site {
    const { address, listeners, parts } = this.#o;
    const host = ownHost();
    return {
      address: address(),
      listener: listenerAt(listeners, host),
      machine: `${host} ${resolve(parts.directory.path)}`,
    };
  }

  #report(address: string, verdict: 'copy' | 'rival', isLogged: boolean): void {
    const { self, clock } = this.#o.parts;
    const where = address === '' ? '' : ` (it gave the address ${address})`;
    const outcome = verdict === 'copy' ? 'was refused' : 'was running, and either of the two may be the copy';
    const what = `at ${formatTime(clock.nowMs())}, a second process with the identity of ${self}${where} ${outcome}`;
    const cure =
      'find out which machine is the copy, and stop it; to keep it for tests, run "ringpost cluster fork" on the copy; ' +
      'this notice ends ten minutes after its last contact';
    this.#last = { problem: { code: 'nodeCopied', what, cure }, atMs: clock.monotonicMs() };
    if (isLogged)
      this.#o.log.error({ code: 'nodeCopied', address }, explained({ problem: `${what}.`, fix: `${cure}.` }).text);
  }

  #askLater(): void {
    const [latest] = this.#whereabouts!.former;
    if (this.#isStopped || latest === undefined || this.#since(latest.leftMs) > formerMsMax) return;
    const { min, max, share } = askAgainMs;
    const delayMs = Math.min(max, Math.max(min, share * this.#since(latest.leftMs)));
    this.#cancel = this.#o.parts.clock.after(delayMs, () => void this.#askAgain());
  }

  async #askAgain(): Promise<void> {
    const before = this.#whereabouts!;
    const former: FormerSite[] = [];
    for (const site of before.former) {
      const { finding, where } = await this.#ask(site, this.#since(site.leftMs), afterMove);
      if (this.#isStopped) return;
      if (finding === 'copy') return this.isCopy(`it answered at ${where}`);
      if (finding === 'rival') this.#report(where, finding, this.problems().length === 0);
      if (finding === 'silent' || finding === 'rival') former.push(site);
    }

    this.#whereabouts = { ...this.#whereabouts!, former };
    if (former.length < before.former.length) await this.#save(this.#whereabouts);
    this.#askLater();
  }

  async #ask(
    { address, listener }: Omit<Site, 'machine'>,
    movedMs: number,
    timeouts: Timeouts,
  ): Promise<{ finding: Finding; where: string }> {
    const place = isLocal(address) ? parseAddress(listener) : null;
    const [onMesh, atListener] = await Promise.all([
      this.#askIfOpen(address, timeouts, (signal) => this.#askMesh(address, movedMs, signal)),
      place && this.#askIfOpen(listener, timeouts, (signal) => this.#askListener(place, movedMs, signal)),
    ]);
    const isDecided = atListener === null || onMesh === 'copy' || onMesh === 'rival';
    return isDecided ? { finding: onMesh, where: address } : { finding: atListener, where: listener };
  }

  /** Usually nothing listens there, which is found out without preparing TLS or loading a client. Never rejects, and ends at `stop`. */
  async #askIfOpen(
    address: string,
    { connectMs, answerMs }: Timeouts,
    ask: (signal: AbortSignal) => Promise<Finding>,
  ): Promise<Finding> {
    const { parts, log } = this.#o;
    if (parseAddress(address) === null) return 'other';
    const askOpenPort = async (signal: AbortSignal): Promise<Finding> => {
      const isOpen = await untilDone<boolean>(signal, (done) =>
        probe(address, parts.clock, connectMs, (_isRefused, isConnected) => done(isConnected)),
      );
      return isOpen && !signal.aborted ? await ask(signal) : 'silent';
    };

    const late = (): Error => new Error('timed out');
    try {
      return await abortAtDeadline(parts.clock, answerMs, askOpenPort, late, this.#stopping.signal);
    } catch (err) {
      log.debug({ err, address }, 'no answer at a former address of this node');
      return 'silent';
    }
  }

  async #askMesh(address: string, movedMs: number, signal: AbortSignal): Promise<Finding> {
    const { transport } = this.#o.mesh();
    const outcome = await untilDone<DialOutcome>(signal, (done) => transport.askSelfAt(address, movedMs, done));
    if (outcome.kind !== 'refused') return 'silent';
    const { code } = outcome.refusal;
    // A wrong clock may be corrected, and then the certificate shows who is there.
    if (outcome.by === 'us') return code === 'certificateTime' ? 'silent' : 'other';
    if (code === 'otherCluster') return 'other';
    if (code === 'sameProcess') return 'self';
    // Any other refusal comes from a process that has shown this node's certificate. An earlier release gives no verdict.
    return code === 'nodeIsCopy' || movedMs === 0 ? 'copy' : 'rival';
  }

  async #askListener(place: Place, movedMs: number, signal: AbortSignal): Promise<Finding> {
    const { marks, askListener } = this.#o;
    if (askListener === undefined) return 'other';
    const twin: Twin = { nonce: marks.current().nonce, address: ownHost(), movedMs };
    const text = Buffer.from(JSON.stringify(twin)).toString('base64url');
    const answer = await askListener(place, `${text}.${this.#sign(text)}`, signal);
    if (answer === null) return 'silent';
    return (['self', 'copy', 'rival'] as const).find((each) => answer === this.#sign(`${text} ${each}`)) ?? 'other';
  }

  /** Only a twin has this key. */
  #sign(text: string): string {
    return createHmac('sha256', this.#o.identity().key).update(`twin ${text}`).digest('base64url');
  }

  /** A clock that was set back must not make a move look recent, so the time since this start counts too. Zero is kept for the first check. */
  #since(atMs: number): number {
    const { clock } = this.#o.parts;
    const steadyNowMs = this.#started.atMs + clock.monotonicMs() - this.#started.monotonicMs;
    return Math.ceil(Math.max(1, clock.nowMs() - atMs, steadyNowMs - atMs));
  }

  async #recordCopy(evidence: string): Promise<Error> {
    const { parts, marks, log } = this.#o;
    await writeCopyMarker(parts.directory.path, evidence, marks.current()).catch((err: unknown) =>
      log.error({ err }, 'could not record that this directory is a copy'),
    );
    return directoryIsCopy(parts.directory.path, parts.self, evidence);
  }

  /** A node must start on a full disk too. */
  #save(whereabouts: Whereabouts): Promise<void> {
    return writeWhereabouts(this.#o.parts.directory.path, whereabouts).catch((err: unknown) =>
      this.#o.log.warn({ err }, 'could not record where this node runs'),
    );
  }
}

/** Some sandboxes do not let a process list the network interfaces. */
function ownHost(): string {
  try {
    return firstAddress();
  } catch {
    return '127.0.0.1';
  }
}

function isLocal(address: string): boolean {
  const place = parseAddress(address);
  return place === null || isLoopback(place.host);
}

function untilDone<Value>(signal: AbortSignal, start: (done: (value: Value) => void) => Cancellable): Promise<Value> {
  return new Promise((done) => {
    const running = start(done);
    signal.addEventListener('abort', () => running.cancel());
  });
}

const isOriginal = ({ finding }: { readonly finding: Finding }): boolean => finding === 'copy';

function listenerAt(listeners: readonly Listener[], ownAddress: string): string {
  const listener = listeners.find(
    ({ host, proxyProtocol, tls }) => !isLoopback(host) && !proxyProtocol && tls !== 'implicit',
  );
  if (listener === undefined) return '';
  const isAll = listener.host === '::' || listener.host === '0.0.0.0';
  return formatHostPort({ host: isAll ? ownAddress : listener.host, port: listener.port });
}
