/** The order to go on alone, from the disk to the disk. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { GroupStatus } from '../../../../cluster/replication/status.ts';
import {
  type Identity,
  type PromotionOrder,
  readPromotion,
  writePromotion,
} from '../../../../cluster/identity/identity-files.ts';
import {
  type Promotion,
  readPromotionOf,
  standAlone,
} from '../../../../cluster/admin/quorum-recovery/apply-promotion.ts';
import { promotionFiles } from '../../../../cluster/admin/quorum-recovery/promotion-files.ts';
import {
  PromotionCoordinator,
  type PromotionCoordinatorOptions,
} from '../../../../cluster/admin/quorum-recovery/promotion-coordinator.ts';
import { mailbox } from '../../../../actors/user-data/mailbox/mailbox.ts';
import type { FolderRow, HeadRow } from '../../../../actors/user-data/mailbox/rows.ts';
import type { ActorKind } from '../../../../runtime/actor/actor.ts';
import { shardOf } from '../../../../runtime/actor/shard.ts';
import { logIndex, nodeId } from '../../../../runtime/base/ids.ts';
import { decodeRow, encodeRow } from '../../../../runtime/codec/row.ts';
import { joinKey, type KeyPart, type RowKey, statePrefix } from '../../../../runtime/store/keys.ts';
import { GroupsWorld } from '../../../support/groups-world.ts';
import { MailboxBench } from '../../../support/mailbox-bench.ts';

const self = nodeId('n1');
const place = { self, shardCount: 1 };
const nodes = ['n1', 'n2', 'n3'].map((id) => ({ id: nodeId(id), address: `${id}:2580` }));
const identity = {
  clusterId: 'c1',
  generation: 1,
  role: 'joined',
  nodes,
  key: '',
  certificate: '',
  caCertificate: '',
} satisfies Identity;

async function ordered(t: TestContext, order: PromotionOrder): Promise<string> {
  const path = mkdtempSync(join(tmpdir(), 'ringpost-promotion-'));
  t.after(() => rmSync(path, { recursive: true }));
  await writePromotion(path, order);
  return path;
}

void test('promotion: an order that could not be deleted is not carried out again, when others have joined since', async (t) => {
  const path = await ordered(t, { generation: 7 });
  const first = await readPromotionOf(promotionFiles(path), identity, place);
  assert.deepEqual(first.promotion, { generation: 7, division: undefined, isCarriedOut: false });
  assert.deepEqual([first.identity.generation, first.identity.nodes.length], [7, 1]);
  const later = { ...first.identity, nodes };
  assert.deepEqual(await readPromotionOf(promotionFiles(path), later, place), {
    promotion: { generation: 7, division: undefined, isCarriedOut: true },
    identity: later,
  });
});

void test('promotion: a copy that was found rotten since is a refusal with a cure, once, and no start is blocked by it', async (t) => {
  const path = await ordered(t, { generation: 7 });
  const { promotion } = await readPromotionOf(promotionFiles(path), identity, place);
  const configuration = { voters: nodes.map(({ id }) => id), learners: [], witness: null };
  const whole = { shard: 0, configuration, isInstalling: false, damagedFrom: null } as unknown as GroupStatus;
  const rotten = { ...whole, shard: 1, damagedFrom: logIndex(7) } as unknown as GroupStatus;
  await assert.rejects(promotionsOf(path, promotion, [whole, rotten]).carryOut(), {
    code: 'promotionRefused',
    message: /replica of 1 shard \(1\) .*Fix: start this node again/,
  });
  assert.equal(await readPromotion(path), null);
});

void test('promotion: new mail gets no UID and no MODSEQ that the lost nodes may have given out, in any folder of any mailbox', async () => {
  const world = new GroupsWorld({ nodes: ['n1', 'n2', 'n3'], shardCount: 3 });
  // The last one is the cluster's own.
  const shardCount = world.shardCount - 1;
  await world.settle();
  await world.elect('n1');
  const box = new MailboxBench();
  box.deliverMany(3);
  // More than one step takes.
  const boxes = Array.from({ length: 300 }, (_, at) => `box${at}`);
  const keyOf = (key: string, own: readonly KeyPart[]): RowKey =>
    joinKey(statePrefix(shardOf('mailbox', key, shardCount), 'mailbox', key), own);
  for (const key of boxes) {
    const rows = box.rows().map((row) => ({ key: keyOf(key, row.key), value: encodeRow(1, row.value) }));
    world.append('n1', shardOf('mailbox', key, shardCount), { rows });
  }
  await world.settle();
  for (const name of ['n1', 'n2']) {
    world.crash(name);
    world.suspect(name);
  }
  const { host, store } = world.node('n3');
  const kinds = [mailbox as ActorKind];
  const ended: string[] = [];
  const alone = standAlone({ host, store, shardCount, clock: world.clock, kinds }).finally(() => ended.push('alone'));
  while (ended.length === 0) await world.settle();
  await alone;
  const modSeq = box.rows<HeadRow>().find(({ key }) => key[0] === 'h')!.value.modSeq + 1_000_000;
  const leapt = box.rows<HeadRow & FolderRow>().map(({ key, value }) => {
    if (key[0] === 'h')
      return {
        key,
        value: {
          ...value,
          modSeq,
          forgottenModSeq: modSeq,
          recoveredModSeq: modSeq,
          skippedUids: 1_000_000,
          folderChanges: value.folderChanges! + 1_000_000,
        },
      };
    return {
      key,
      value: key[0] === 'f' ? { ...value, uidNext: value.uidNext + 1_000_000, highestModSeq: modSeq } : value,
    };
  });
  for (const key of boxes) {
    const rows = leapt.map((row) => ({ key: row.key, value: decodeRow(store.get(keyOf(key, row.key))!).value }));
    assert.deepEqual(rows, leapt);
  }
});

/** Of a node whose host says this of its replicas, and can do no more. */
const promotionsOf = (path: string, order: Promotion | null, groups: readonly GroupStatus[]): PromotionCoordinator =>
  new PromotionCoordinator({
    order,
    identity: () => identity,
    parts: { self },
    files: promotionFiles(path),
    cluster: { host: { status: () => groups }, calls: { serve: () => undefined } },
  } as unknown as PromotionCoordinatorOptions);
