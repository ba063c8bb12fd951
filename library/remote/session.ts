/**
 * Serves one authenticated connection of a client.
 *
 * Guarantees: a client reaches only the commands and queries that the application defines and its token allows. Its command IDs pass to
 * the engine, so a retry through any node takes effect once. A client that does not read its answers gets no further call started.
 */
import type { Duplex } from 'node:stream';
import { routerStopping } from '../../cluster/rpc/codes.ts';
import { FrameFields } from '../../cluster/rpc/frame-fields.ts';
import type { ActorRef, Principal } from '../../runtime/actor/actor.ts';
import type { Outcome, Settle } from '../../runtime/actor/request.ts';
import type { Clock } from '../../runtime/base/clock.ts';
import { OperationError } from '../../runtime/base/errors.ts';
import type { Logger } from '../../runtime/observe/logger.ts';
import type { ClusterAccess } from '../actor-client.ts';
import type { ActorKind } from '../actor-types.ts';
import { requireActor, requireName, tableOfRole, traceOf } from '../arguments.ts';
import { badArgument, handlerMissing, kindNotListed, shown } from '../codes.ts';
import type { Message } from '../handler-turn.ts';
import { type Encoded, encodedBytes } from '../values.ts';
import { clientsBusy } from './codes.ts';
import { requireAllowed, type TokenLimits } from './token-limits.ts';
import { attemptMsMax, checkedInput, FrameReader, frameBytesMax, idleMsMax, lineOf, toWire } from './wire.ts';

/** The state that all sessions of a node share. */
export interface SessionHost {
  readonly cluster: ClusterAccess;
  readonly kinds: ReadonlyMap<string, ActorKind>;
  readonly clock: Clock;
  readonly log: Pick<Logger, 'warn'>;
  readonly load: Load;
  isStopping: boolean;
}

/** The accepted calls, the size of their inputs, and the subscriptions. */
interface Load {
  calls: number;
  bytes: number;
  watches: number;
}

interface AcceptedCall {
  readonly number: number;
  readonly bytes: number;
  readonly run: (settle: Settle) => void;
}

const mebibyte = 1024 * 1024;
/** Leaves half of the router's calls, and of the engine's subscriptions, to the node itself. */
const nodeLoadMax: Load = { calls: 5_000, bytes: 64 * mebibyte, watches: 25_000 };
/** Above what the call queue of a client sends at once. */
const sessionLoadMax: Load = { calls: 1_000, bytes: 16 * mebibyte, watches: 10_000 };
/** The size of an answer is not known in advance, so this is the bound for unread answers. */
const runningMax = 64;
const principal: Principal = { kind: 'node', id: 'client' };

export class ClientSession {
  readonly limits: TokenLimits;
  readonly #socket: Duplex;
  readonly #host: SessionHost;
  readonly #reader = new FrameReader();
  readonly #load: Load = { calls: 0, bytes: 0, watches: 0 };
  readonly #waiting: AcceptedCall[] = [];
  readonly #watches = new Map<number, () => void>();
  #running = 0;
  #isScheduled = false;
  #heardMs: number;

  constructor(socket: Duplex, host: SessionHost, limits: TokenLimits) {
    this.limits = limits;
    this.#socket = socket;
    this.#host = host;
    this.#heardMs = host.clock.monotonicMs();

    socket.on('data', (chunk: Buffer) => this.#received(chunk));
    socket.on('drain', () => {
      socket.resume();
      this.#schedule();
    });
    socket.once('close', () => {
      for (const { bytes } of this.#waiting.splice(0)) this.#count(-1, -bytes, 0);
      for (const number of this.#watches.keys()) this.#unwatch(number);
    });
  }

  get isIdle(): boolean {
    return this.#host.clock.monotonicMs() - this.#heardMs > idleMsMax;
  }

  close(): void {
    this.#socket.destroy();
  }

  #received(chunk: Buffer): void {
    // A node that was suspended must not run the commands in its socket buffer: their IDs may have expired.
    if (this.isIdle) return this.close();
    this.#heardMs = this.#host.clock.monotonicMs();

    try {
      for (const frame of this.#reader.read(chunk)) this.#handle(new FrameFields(frame));
    } catch (err) {
      this.#host.log.warn({ err }, 'disconnected a client that sent a malformed frame');
      this.close();
    }
  }

  #handle(fields: FrameFields): void {
    const type = fields.next();
    const number = fields.count('number');
    try {
      if (type === 'command' || type === 'query') this.#accept(this.#readCall(type, number, fields));
      else if (type === 'list') this.#accept(this.#readList(number, fields));
      else if (type === 'watch') this.#watch(number, this.#readActor(fields, false));
      else if (type === 'unwatch') this.#unwatch(number);
      else throw badArgument('request', type, 'a client of the same version as the nodes');
    } catch (error) {
      if (!(error instanceof OperationError)) throw error;
      this.#send(['error', number, error.data]);
    }
  }

  #readKind(fields: FrameFields, isCommand: boolean): ActorKind {
    const name = fields.text('kind', frameBytesMax);
    requireAllowed(this.limits, name, isCommand);
    const kind = this.#host.kinds.get(name);
    if (kind === undefined) throw kindNotListed(name);
    return kind;
  }

  #readActor(fields: FrameFields, isCommand: boolean): ActorRef {
    const kind = this.#readKind(fields, isCommand);
    const key = fields.text('key', frameBytesMax);
    requireActor(this.#host.kinds, kind, key);
    return { kind: kind.name, key };
  }

  #readList(number: number, fields: FrameFields): AcceptedCall {
    const kind = this.#readKind(fields, false);
    const after = fields.next() as string | null;
    if (after !== null) requireActor(this.#host.kinds, kind, after);
    return { number, bytes: 0, run: (settle) => this.#host.cluster.list!(kind.name, after, settle) };
  }

  #readCall(role: 'command' | 'query', number: number, fields: FrameFields): AcceptedCall {
    const { kinds, cluster } = this.#host;
    const ref = this.#readActor(fields, role === 'command');
    const name = fields.text('name', frameBytesMax);
    if (!Object.hasOwn(kinds.get(ref.kind)![tableOfRole[role]] ?? {}, name)) {
      throw handlerMissing(`${role} ${shown(name)} of "${ref.kind}"`);
    }

    const message: Message = { kind: name, input: checkedInput(fields.next()) };
    const bytes = encodedBytes(message.input);
    if (role === 'command') return { number, bytes, run: this.#readCommand(ref, message, fields) };
    return { number, bytes, run: (settle) => cluster.router.query({ ...ref, query: message, principal }, settle) };
  }

  #readCommand(ref: ActorRef, message: Message, fields: FrameFields): AcceptedCall['run'] {
    const { cluster, clock } = this.#host;
    const ownId = fields.next() as string | null;
    if (ownId !== null) requireName('id', ownId);
    const command = ownId === null ? message : { ...message, id: ownId };

    const caller = fields.text('caller', 32);
    requireName('caller', caller);
    // The prefix keeps clients out of the command IDs of nodes.
    const id = { caller: `client-${caller}`, seq: fields.count('seq') };
    const settledBelow = fields.count('settledBelow', id.seq);
    const allowedMs = fields.count('timeoutMs', attemptMsMax);
    const trace = traceOf(fields.next());
    const endMs = clock.monotonicMs() + allowedMs;

    return (settle) => {
      const timeoutMs = endMs - clock.monotonicMs();
      // A command that starts late would probably end with an unknown outcome.
      if (timeoutMs <= allowedMs / 2) return settle({ ok: false, error: clientsBusy().data });
      cluster.router.ask({ ...ref, command, id, settledBelow, principal, trace, bodies: [], timeoutMs }, settle);
    };
  }

  #accept(call: AcceptedCall): void {
    if (this.#host.isStopping) throw routerStopping();
    if (this.#isFull('calls') || this.#isFull('bytes')) throw clientsBusy();
    this.#count(1, call.bytes, 0);
    this.#waiting.push(call);
    this.#schedule();
  }

  /** Calls start from the clock, so that none starts inside the engine, and a broken invariant halts the node. */
  #schedule(): void {
    if (this.#isScheduled || this.#waiting.length === 0) return;
    this.#isScheduled = true;
    this.#host.clock.soon(() => {
      this.#isScheduled = false;
      while (this.#running < runningMax && !this.#socket.writableNeedDrain && !this.#socket.destroyed) {
        const call = this.#waiting.shift();
        if (call === undefined) return;
        this.#running++;
        call.run((outcome) => this.#answered(call, outcome));
      }
    });
  }

  #answered({ number, bytes }: AcceptedCall, outcome: Outcome): void {
    this.#running--;
    this.#count(-1, -bytes, 0);
    this.#send(outcome.ok ? ['answer', number, toWire(outcome.answer as Encoded)] : ['error', number, outcome.error]);
    this.#schedule();
  }

  /** A watch above the limit still works, because the client also polls. */
  #watch(number: number, ref: ActorRef): void {
    if (this.#watches.has(number) || this.#isFull('watches')) return;
    const cancel = this.#host.cluster.watches.expectChange(ref, () => {
      this.#unwatch(number);
      this.#send(['changed', number]);
    });
    this.#watches.set(number, cancel);
    this.#count(0, 0, 1);
  }

  #unwatch(number: number): void {
    this.#watches.get(number)?.();
    if (this.#watches.delete(number)) this.#count(0, 0, -1);
  }

  #send(frame: readonly unknown[]): void {
    if (this.#socket.writable && !this.#socket.write(lineOf(frame))) this.#socket.pause();
  }

  #isFull(measure: keyof Load): boolean {
    return this.#load[measure] >= sessionLoadMax[measure] || this.#host.load[measure] >= nodeLoadMax[measure];
  }

  #count(calls: number, bytes: number, watches: number): void {
    for (const load of [this.#load, this.#host.load]) {
      load.calls += calls;
      load.bytes += bytes;
      load.watches += watches;
    }
  }
}
