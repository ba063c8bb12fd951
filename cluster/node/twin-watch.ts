/**
 * What a node does about twins, which are processes with its identity on a copy of its disk.
 *
 * Guarantees: before a node listens or serves, it asks where it ran last whether it still runs there. After a move it keeps asking for a
 * week. A copy that learns of its original stops, and its directory refuses later starts. The original logs the twin, reports a
 * problem, and writes a boot record, by which its cluster rejects the twin from then on.
 * Leaves to others: the verdict (`../mesh/twin-guard.ts`), the files (`../identity/whereabouts.ts`).
 */
import { createHmac } from 'node:crypto';
import { resolve } from 'node:path';
import { minuteMs } from '../../runtime/base/durations.ts';
import { explained } from '../../runtime/base/errors.ts';
import { waitAtMost } from '../../runtime/base/waiting.ts';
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
  readWhereabouts,
  type Site,
  type Whereabouts,
  writeCopyMarker,
  writeWhereabouts,
} from '../identity/whereabouts.ts';
import { parseAddress, type Place } from '../mesh/addresses.ts';
import { firstAddress } from '../mesh/advertised-address.ts';
import type { Twin, TwinGuard, Verdict } from '../mesh/twin-guard.ts';
import type { WebSocketTransport } from '../mesh/websocket-transport.ts';

/**
 * Takes a line of text to `TwinWatch.answer` of whatever node listens there. Never rejects.
 * @returns the answer, which is any text if another program listens there, or null if there is none in time
 */
export type AskListener = (place: Place, question: string, msMax: number) => Promise<string | null>;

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

/** Delays a start only if the former machine does not even refuse the connection. */
const askMsMax = 2_000;
/** The checks become rarer as the move gets older. */
const askAgainMs = { min: 2_000, max: 5 * minuteMs, share: 0.01 } as const;
/** As long as the status shows other refusals. */
const problemMs = 10 * minuteMs;

export class TwinWatch {
  readonly #o: TwinWatchOptions;
  #whereabouts: Whereabouts | null = null;
  #startedMs = 0;
  #last: { readonly problem: NodeProblem; readonly atMs: number } | null = null;
  #cancel: () => void = () => undefined;
  #isStopped = false;

  constructor(options: TwinWatchOptions) {
    this.#o = options;
  }

  /** The time since the first start at this place, or null if the node has not moved lately. */
  get movedMs(): number | null {
    const atMs = this.#whereabouts?.movedAtMs ?? null;
    const movedMs = atMs === null ? formerMsMax : this.#since(atMs);
    return movedMs < formerMsMax ? movedMs : null;
  }

  /** Call this before the mesh listens. @throws {OperationError} `nodeIsCopy` */
  async check(): Promise<void> {
    const { parts, identity, address, listeners, marks } = this.#o;
    const { clock, directory, self } = parts;
    this.#startedMs = clock.monotonicMs();
    // A rehearsal has an identity of its own, and must not contact the machines that its files name.
    if (isRehearsal()) return;

    const host = firstAddress();
    const site = {
      address: address(),
      listener: listenerAt(listeners, host),
      machine: `${host} ${resolve(directory.path)}`,
    };
    const stored = await readWhereabouts(directory.path);
    // Earlier releases recorded only the address.
    const isFirstStart = marks.incarnation === 1;
    const remembered = isFirstStart ? '' : identity().nodes.find(({ id }) => id === self)?.address;
    const before = stored ?? { site: { ...site, address: remembered || site.address }, movedAtMs: null, former: [] };
    const after = afterStart(before, site, clock.nowMs());

    if (!isFirstStart) {
      // The last place is asked even without a move, because its address may lead to the original.
      const listener = before.site.listener === site.listener ? '' : before.site.listener;
      const older = after.former.filter((each) => before.former.includes(each));
      const asked = older.map((former) => this.#ask(former, this.#since(former.leftMs)));
      const original = (await Promise.all([this.#ask({ ...before.site, listener }, 0), ...asked])).find(isOriginal);
      if (original !== undefined) throw await this.#recordCopy(`it answered at ${original.where}`);
    }

    this.#whereabouts = after;
    if (JSON.stringify(after) !== JSON.stringify(stored)) await this.#save(after);
    this.#askLater();
  }

  stop(): void {
    this.#isStopped = true;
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
    const [text = '', signature] = question.split('.');
    if (signature !== this.#sign(text)) return null;
    const twin = JSON.parse(Buffer.from(text, 'base64url').toString()) as Twin;
    return this.#sign(`${text} ${this.#o.mesh().twins.meet(twin)}`);
  }

  problems(): NodeProblem[] {
    const last = this.#last;
    return last !== null && this.#o.parts.clock.monotonicMs() - last.atMs < problemMs ? [last.problem] : [];
  }

  #report(address: string, verdict: 'copy' | 'rival', isLogged: boolean): void {
    const { self, clock } = this.#o.parts;
    const where = address === '' ? '' : ` (it gave the address ${address})`;
    const outcome = verdict === 'copy' ? 'was refused' : 'is running, and it is not known which is the original';
    const what = `a second process with the identity of ${self}${where} ${outcome}`;
    const cure = 'stop the machine that is the copy; to keep it as a test system, run "ringpost cluster fork" on it';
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
      const { finding, where } = await this.#ask(site, this.#since(site.leftMs));
      if (this.#isStopped) return;
      if (finding === 'copy') return this.isCopy(`it answered at ${where}`);
      if (finding === 'rival') this.#report(where, finding, this.problems().length === 0);
      if (finding === 'silent' || finding === 'rival') former.push(site);
    }

    this.#whereabouts = { ...before, former };
    if (former.length < before.former.length) await this.#save(this.#whereabouts);
    this.#askLater();
  }

  async #ask({ address, listener }: Site, movedMs: number): Promise<{ finding: Finding; where: string }> {
    const mesh = parseAddress(address);
    const isLocal = mesh === null || isLoopback(mesh.host);
    const place = isLocal ? parseAddress(listener) : null;
    const [onMesh, atListener] = await Promise.all([
      mesh === null ? ('other' as const) : this.#askMesh(address, movedMs),
      place === null ? null : this.#askListener(place, movedMs),
    ]);
    const isDecided = atListener === null || onMesh === 'copy' || onMesh === 'rival';
    return isDecided ? { finding: onMesh, where: address } : { finding: atListener, where: listener };
  }

  async #askMesh(address: string, movedMs: number): Promise<Finding> {
    const { transport } = this.#o.mesh();
    const outcome = await transport.askSelfAt(address, movedMs, askMsMax);
    if (outcome?.kind !== 'refused') return 'silent';
    const { code } = outcome.refusal;
    if (outcome.by === 'us' || code === 'certificateRefused') return 'other';
    if (code === 'sameProcess') return 'self';
    // An earlier release gives no verdict, but only a process with this node's certificate gets this far.
    return code === 'nodeIsCopy' || movedMs === 0 ? 'copy' : 'rival';
  }

  async #askListener(place: Place, movedMs: number): Promise<Finding> {
    const { marks, askListener, parts } = this.#o;
    if (askListener === undefined) return 'other';
    const twin: Twin = { nonce: marks.current().nonce, address: firstAddress(), movedMs };
    const text = Buffer.from(JSON.stringify(twin)).toString('base64url');
    const answer = await waitAtMost(parts.clock, askMsMax, askListener(place, `${text}.${this.#sign(text)}`, askMsMax));
    if (answer === null) return 'silent';
    return (['self', 'copy', 'rival'] as const).find((each) => answer === this.#sign(`${text} ${each}`)) ?? 'other';
  }

  /** Only a twin has this key. */
  #sign(text: string): string {
    return createHmac('sha256', this.#o.identity().key).update(`twin ${text}`).digest('base64url');
  }

  /** A clock that was set back must not make a move look recent, so this start counts too. Zero is kept for the first check. */
  #since(atMs: number): number {
    const { clock } = this.#o.parts;
    return Math.ceil(Math.max(1, clock.nowMs() - atMs, clock.monotonicMs() - this.#startedMs));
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

const isOriginal = ({ finding }: { readonly finding: Finding }): boolean => finding === 'copy';

function listenerAt(listeners: readonly Listener[], ownHost: string): string {
  const listener = listeners.find(
    ({ host, proxyProtocol, tls }) => !isLoopback(host) && !proxyProtocol && tls !== 'implicit',
  );
  if (listener === undefined) return '';
  const isAll = listener.host === '::' || listener.host === '0.0.0.0';
  return formatHostPort({ host: isAll ? ownHost : listener.host, port: listener.port });
}
