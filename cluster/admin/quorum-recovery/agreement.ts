/**
 * Two-phase commit by which the surviving nodes agree on one promotion, led by the node on which the operator ran the command.
 *
 *     running ── halt ──> halted ── prepare ──> prepared ── the one that was asked: all are prepared ──> ordered ─> restarts
 *        ^─── restart ──────┘                   (on disk)   the others: they meet that generation        (on disk)
 *
 * No replica changes before its node is ordered, and no node is ordered before all are prepared. A prepared node stays halted across
 * restarts, so what it reported stays true. Until a node is ordered, a new attempt from any node may replace this one.
 */
import { OperationError } from '../../../runtime/base/errors.ts';
import type { NodeId } from '../../../runtime/base/ids.ts';
import type { ReadableStore } from '../../../runtime/store/layered-store.ts';
import type { GroupHost } from '../../replication/host.ts';
import type { PromotionOrder } from '../../identity/identity-files.ts';
import type { LinkRefusal } from '../../mesh/codes.ts';
import { formatGeneration } from '../../mesh/generation.ts';
import { FrameFields } from '../../rpc/frame-fields.ts';
import { type PeerCalls, refusal } from '../../rpc/peer-calls.ts';
import { kind } from '../../rpc/wire.ts';
import { promotionOvertaken, noAnswer } from './codes.ts';
import { divisionOf } from './division.ts';
import { type CopiesView, copiesOf, type Holdings, withChannels } from './holdings.ts';
import { decodeDivision, decodeHoldings, decodeNodes, encodeDivision, encodeHoldings, step } from './wire.ts';

export interface PromotionAgreementOptions extends CopiesView {
  readonly host: CopiesView['host'] & Pick<GroupHost, 'halt' | 'drained' | 'waitingRows'>;
  readonly store: ReadableStore;
  readonly shardCount: number;
  readonly calls: Pick<PeerCalls, 'call' | 'serve'>;
  /** The others that live and may have mail. */
  readonly living: () => readonly NodeId[];
  /** By an earlier life. */
  readonly prepared: PromotionOrder | null;
  /** Settles when it is on disk; one after another. */
  readonly write: (order: PromotionOrder) => Promise<void>;
  readonly halted: () => void;
  readonly restart: () => void;
}

/** A node that halts writes a checkpoint first. */
const answerMsMax = 8_000;

export class PromotionAgreement {
  readonly #o: PromotionAgreementOptions;
  /** The attempt for which this node was halted last. */
  #attempt: { readonly generation: number; readonly survivors: readonly NodeId[] } | null = null;
  #prepared: PromotionOrder | null;
  #ordered: PromotionOrder | null = null;

  constructor(options: PromotionAgreementOptions) {
    this.#o = options;
    const { calls, prepared, shardCount } = options;
    this.#prepared = prepared;
    if (prepared !== null) this.#halt(prepared.generation, decodeDivision(prepared.division, shardCount).survivors);
    calls.serve(kind.promotion, ({ fields, reply }) => {
      this.#answer(fields).then(
        (answer) => reply({ outcome: { ok: true, answer }, hint: null, doubt: 'none' }, 'bulk'),
        (error: unknown) => {
          // A bug must not pass unseen.
          if (!(error instanceof OperationError)) throw error;
          reply(refusal(error));
        },
      );
    });
  }

  /** In this life, which is about to end. */
  get ordered(): PromotionOrder | null {
    return this.#ordered;
  }

  /** Of this node, and then of the others that live. Changes nothing. @throws {OperationError} `promotionCutOff` */
  survey(): Promise<readonly Holdings[]> {
    return this.#holdingsOf([this.#o.self, ...this.#o.living()], [step.survey]);
  }

  /**
   * @param survivors this node first
   * @param judge throws if it is not to be done with what they have in the end
   * @throws {OperationError} `promotionCutOff`
   */
  async reach(
    generation: number,
    survivors: readonly NodeId[],
    judge: (all: readonly Holdings[]) => void,
  ): Promise<void> {
    const all = await this.#holdingsOf(survivors, [step.halt, generation, survivors]);
    judge(all);
    const division = encodeDivision(divisionOf(all));
    // This node first: an attempt that was overtaken ends here, before it replaces what the other one has prepared elsewhere.
    for (const node of survivors) await this.#ask(node, [step.prepare, generation, division]);
    this.#requireAttempt(generation);
    await this.order({ generation, division });
  }

  /** From here on there is no way back, also if it fails: the order may be on disk all the same, which the next start sees. */
  async order(order: PromotionOrder): Promise<void> {
    if (this.#ordered !== null) return;
    this.#ordered = order;
    await this.#o.write(order).finally(this.#o.restart);
  }

  /** What this node is prepared for, if a link was refused because the other end is of that very generation. */
  decidedBy({ code, text }: LinkRefusal): PromotionOrder | null {
    if (this.#prepared === null || (code !== 'otherGeneration' && code !== 'generationOver')) return null;
    const { generation, division } = this.#prepared;
    // A refusal has no generation field on the wire. Every release writes the generation into the text in this exact format, so this
    // looks for that identifier and does not depend on the words around it.
    return text.includes(` ${formatGeneration(generation)}`) ? { generation, division } : null;
  }

  #holdingsOf(nodes: readonly NodeId[], asked: readonly unknown[]): Promise<readonly Holdings[]> {
    const { shardCount } = this.#o;
    return Promise.all(nodes.map(async (node) => decodeHoldings(node, await this.#ask(node, asked), shardCount)));
  }

  #ask(node: NodeId, asked: readonly unknown[]): Promise<unknown> {
    if (node === this.#o.self) return this.#answer(new FrameFields(asked));
    return new Promise((resolve, reject) => {
      this.#o.calls.call(node, kind.promotion, asked, { timeoutMs: answerMsMax, isPatient: true }, (ending) => {
        if (ending.kind !== 'answered') return reject(noAnswer(node));
        const { outcome } = ending.value;
        return outcome.ok ? resolve(outcome.answer) : reject(new OperationError(outcome.error));
      });
    });
  }

  async #answer(fields: FrameFields): Promise<unknown> {
    const { host, store } = this.#o;
    const asked = fields.count('step', step.prepare);
    if (asked === step.survey) return encodeHoldings(this.#holdings());
    const generation = fields.count('generation');
    if (asked === step.prepare) return await this.#prepare(generation, fields.next());
    this.#halt(generation, decodeNodes(fields));
    await host.drained();
    const holdings = this.#holdings();
    return encodeHoldings({ ...holdings, copies: withChannels(holdings.copies, host, store) });
  }

  #holdings(): Holdings {
    const { self, living } = this.#o;
    const fellows = [...living(), ...(this.#attempt?.survivors ?? [])];
    return { node: self, fellows, isHalted: this.#attempt !== null, copies: copiesOf(this.#o) };
  }

  #halt(generation: number, survivors: readonly NodeId[]): void {
    if (this.#ordered !== null) throw promotionOvertaken(this.#o.self);
    this.#attempt = { generation, survivors };
    this.#o.host.halt();
    this.#o.halted();
  }

  async #prepare(generation: number, told: unknown): Promise<null> {
    this.#requireAttempt(generation);
    const division = encodeDivision(decodeDivision(told, this.#o.shardCount));
    this.#prepared = { generation, division, isPrepared: true };
    await this.#o.write(this.#prepared);
    return null;
  }

  #requireAttempt(generation: number): void {
    if (this.#ordered !== null || this.#attempt?.generation !== generation) throw promotionOvertaken(this.#o.self);
  }
}
