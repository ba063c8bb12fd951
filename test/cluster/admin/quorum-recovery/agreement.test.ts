/** The nodes that are left come to one order or to none, whoever is killed and whoever else is asked. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PromotionOrder } from '../../../../cluster/identity/identity-files.ts';
import { linkRefusals } from '../../../../cluster/mesh/codes.ts';
import { PromotionAgreement } from '../../../../cluster/admin/quorum-recovery/agreement.ts';
import { FrameFields } from '../../../../cluster/rpc/frame-fields.ts';
import type { Serve } from '../../../../cluster/rpc/peer-calls.ts';
import { type NodeId, nodeId } from '../../../../runtime/base/ids.ts';
import { GroupsWorld } from '../../../support/groups-world.ts';

const [n1, n2] = [nodeId('n1'), nodeId('n2')];
const [first, second] = [2 ** 33 + 1, 2 ** 33 + 2];

class Survivors {
  readonly world = new GroupsWorld({ nodes: [n1, n2] });
  readonly files = new Map<NodeId, PromotionOrder>();
  readonly agreements = new Map<NodeId, PromotionAgreement>();
  /** Answers that get through from now on. */
  answers = Number.POSITIVE_INFINITY;
  readonly #serves = new Map<NodeId, Serve>();

  constructor() {
    for (const node of [n1, n2]) this.restart(node);
  }

  restart(self: NodeId): void {
    this.world.crash(self);
    this.world.start(self);
    const { host, store } = this.world.node(self);
    const agreement = new PromotionAgreement({
      self,
      host,
      store,
      shardCount: 1,
      prepared: this.files.get(self) ?? null,
      isAlive: () => false,
      living: () => [],
      halted: () => undefined,
      restart: () => undefined,
      write: (order) => Promise.resolve(void this.files.set(self, order)),
      calls: {
        serve: (_, serve) => void this.#serves.set(self, serve),
        call: (to, _kind, fields, _ms, ended) =>
          this.#serves.get(to)!({
            from: self,
            id: 1,
            fields: new FrameFields(fields),
            reply: (value) => ended(this.answers-- > 0 ? { kind: 'answered', value } : { kind: 'lost' }),
          }),
      },
    });
    this.agreements.set(self, agreement);
  }

  promote(at: NodeId, generation: number, whenHalted = (): void => undefined): Promise<void> {
    return this.agreements.get(at)!.reach(generation, at === n1 ? [n1, n2] : [n2, n1], whenHalted);
  }

  get ordered(): readonly NodeId[] {
    return [...this.files].flatMap(([node, { isPrepared }]) => (isPrepared ? [] : [node]));
  }
}

void test('agreement: a node that has started anew since it told its copies is not prepared by what it told', async () => {
  const left = new Survivors();
  await assert.rejects(
    left.promote(n1, first, () => left.restart(n2)),
    { code: 'promotionCutOff' },
  );
  assert.deepEqual([left.ordered, left.files.has(n2)], [[], false]);
  await left.promote(n1, second);
  assert.deepEqual(left.ordered, [n1]);
});

void test('agreement: prepared nodes stay halted through a restart, and follow only the attempt that was decided', async () => {
  const left = new Survivors();
  left.answers = 1;
  await assert.rejects(left.promote(n1, first), /n2 did not answer/);
  assert.deepEqual(left.ordered, []);
  for (const node of [n1, n2]) left.restart(node);
  assert.ok(left.world.host(n1).isHalted && left.world.host(n2).isHalted);
  assert.deepEqual((await left.agreements.get(n1)!.survey())[0]!.fellows, [n1, n2]);
  left.answers = 2;
  await left.promote(n2, second);
  left.restart(n1);
  const followed = (generation: number): unknown[] =>
    [linkRefusals.otherGeneration(n2, generation, 1), linkRefusals.generationOver(n1, 1, generation)].map((refusal) =>
      left.agreements.get(n1)!.decidedBy(refusal),
    );
  assert.deepEqual(followed(first), [null, null]);
  assert.deepEqual(followed(second), [left.files.get(n2), left.files.get(n2)]);
});

void test('agreement: of two commands at once one wins, and none after it', async () => {
  const left = new Survivors();
  await Promise.allSettled([left.promote(n1, first), left.promote(n2, second)]);
  await assert.rejects(left.promote(n1, second + 1), /another promotion/);
  assert.deepEqual([left.ordered, left.files.get(n1)!.generation], [[n2], second]);
});
