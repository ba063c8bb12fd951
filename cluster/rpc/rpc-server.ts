/**
 * The serving side of an RPC: runs a peer's call here, relays it, or answers `notLeader` with a hint.
 *
 * Guarantees: leadership is checked against the local log, never taken from the caller's hint. A call is relayed at most once.
 * A relayed call ends when its target becomes suspect, because the caller watches only this node. The exception is a call with
 * large bodies: it ends when the link breaks, and the caller withdraws it when it learns of another leader.
 */
import { notLeader } from '../../runtime/actor/codes.ts';
import type { Outcome, Settle } from '../../runtime/actor/request.ts';
import type { Clock } from '../../runtime/base/clock.ts';
import { OperationError } from '../../runtime/base/errors.ts';
import type { NodeId, ShardId } from '../../runtime/base/ids.ts';
import { verifiedChecksum } from '../../runtime/store/compression/compressed-body.ts';
import { bodyBroken } from './codes.ts';
import { type PeerCalls, type ReceivedCall, refusal } from './peer-calls.ts';
import type { LeaderLocator } from './leader-locator.ts';
import { isCostly, type Request, sendRequest } from './request-sending.ts';
import { decodeAsk, decodeQuery, kind } from './wire.ts';

export interface RpcServerOptions {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly calls: PeerCalls;
  readonly reach: LeaderLocator;
  readonly shardOf: (kind: string, key: string) => ShardId;
  readonly serves: (shard: ShardId, isLocal: boolean) => boolean;
  readonly here: (of: Request, leftMs: number, settle: Settle) => void;
  readonly queryMsMax: number;
}

type Reply = ReceivedCall['reply'];

const ledElsewhere: Outcome = { ok: false, error: notLeader().data };

export class RpcServer {
  readonly #o: RpcServerOptions;
  #served = 0;
  #handedOn = 0;

  constructor(options: RpcServerOptions) {
    this.#o = options;
    options.calls.serve(kind.ask, (call) => this.#ask(call));
    options.calls.serve(kind.query, (call) => this.#query(call));
  }

  /** Counted since the start: calls of peers that ran here, and calls that were relayed. */
  get stats(): { readonly served: number; readonly handedOn: number } {
    return { served: this.#served, handedOn: this.#handedOn };
  }

  #ask({ from, id, fields, reply }: ReceivedCall): void {
    const { onTo, request: sent, staged, keepsBodies } = decodeAsk(fields);
    const keptBy = keepsBodies ? from : null;
    // Bodies are stored and served by hash, so wrong bytes from a faulty peer would reach every later reader.
    const inline = sent.bodies.map((body) => ({
      hash: body.hash,
      bytes: body.bytes,
      checksum: verifiedChecksum(body),
      isCompressed: body.isCompressed === true,
      keptBy,
    }));
    if (inline.some(({ checksum }) => checksum === null)) return reply(refusal(bodyBroken()));
    const request = { ...sent, bodies: inline };
    if (staged.length === 0) return this.#run(from, { is: 'ask', request }, onTo, request.timeoutMs, reply);
    const { clock, calls } = this.#o;
    const begunMs = clock.monotonicMs();
    calls.assembly.want(from, id, { bodies: staged, timeoutMs: request.timeoutMs }, (assembled) => {
      if ('code' in assembled) return reply(refusal(new OperationError(assembled)));
      const bodies = [...request.bodies, ...assembled.map((body) => ({ ...body, keptBy }))];
      const leftMs = Math.max(0, request.timeoutMs - (clock.monotonicMs() - begunMs));
      this.#run(from, { is: 'ask', request: { ...request, bodies } }, onTo, leftMs, reply);
    });
  }

  #query({ from, fields, reply }: ReceivedCall): void {
    const { onTo, request } = decodeQuery(fields);
    this.#run(from, { is: 'query', request }, onTo, this.#o.queryMsMax, reply);
  }

  #run(from: NodeId, of: Request, onTo: NodeId | null, leftMs: number, reply: Reply): void {
    const { shardOf, serves, here } = this.#o;
    const shard = shardOf(of.request.kind, of.request.key);
    if (!serves(shard, of.is === 'query' && of.request.local === true)) {
      return this.#elsewhere(from, shard, of, onTo, leftMs, reply);
    }
    this.#served++;
    here(of, leftMs, (outcome) => {
      const isLost = !outcome.ok && outcome.error.code === 'notLeader';
      reply({ outcome, hint: isLost ? this.#hint(shard) : null, doubt: isLost ? 'ended' : 'none' });
    });
  }

  #elsewhere(from: NodeId, shard: ShardId, of: Request, onTo: NodeId | null, leftMs: number, reply: Reply): void {
    const { self, calls, reach } = this.#o;
    const hint = this.#hint(shard);
    const isWay = (node: NodeId | null): node is NodeId =>
      node !== null && node !== self && node !== from && reach.isOpen(node);
    const to = onTo === null ? undefined : [onTo, hint].find(isWay);
    if (to === undefined) return reply({ outcome: ledElsewhere, hint, doubt: 'none' });
    const id = sendRequest(calls, of, { to, onTo: null, leftMs, isPatient: isCostly(of) }, (ending) => {
      if (ending.kind === 'answered') reply(ending.value);
      // The command may still reach the engine of that node.
      else reply({ outcome: ledElsewhere, hint: null, doubt: 'open' });
    });
    if (id === null) reply({ outcome: ledElsewhere, hint, doubt: 'none' });
    else this.#handedOn++;
  }

  /** Never returns this node, which has just answered that it does not lead. */
  #hint(shard: ShardId): NodeId | null {
    const leader = this.#o.reach.leaderOf(shard);
    return leader === this.#o.self ? null : leader;
  }
}
