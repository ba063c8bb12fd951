/** The actor engine on replicated shards: what its callers are promised, over restarts and takeovers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { deliveryDomain } from '../../../actors/delivery/delivery-domain/delivery-domain.ts';
import type { DeliveryPolicy, Work } from '../../../actors/delivery/delivery-domain/protocol.ts';
import type { ActorKind, BodyAttachment } from '../../../runtime/actor/actor.ts';
import { Engine } from '../../../runtime/actor/engine.ts';
import type { CommandId, Outcome } from '../../../runtime/actor/request.ts';
import { shardOf } from '../../../runtime/actor/shard.ts';
import { shardId } from '../../../runtime/base/ids.ts';
import { limits } from '../../../runtime/base/limits.ts';
import { CorruptRowError } from '../../../runtime/codec/row.ts';
import { below, keyspace, rowKey } from '../../../runtime/store/keys.ts';
import { counterKind } from '../../support/counter-actor.ts';
import { GroupsWorld } from '../../support/groups-world.ts';
import { resultOf, sampleOutgoing, samplePolicy, to } from '../../support/queue-bench.ts';

const shardCount = 8;
const names = ['n1', 'n2', 'n3'];

class EngineCluster {
  readonly world: GroupsWorld;
  readonly engines = new Map<string, Engine>();
  /** Rows that were reported as rotten. */
  readonly damage: unknown[] = [];
  readonly #kind: ActorKind;
  #seq = 0;

  constructor(nodes: readonly string[], kind: ActorKind = counterKind) {
    this.#kind = kind;
    this.world = new GroupsWorld({ nodes, shardCount });
    for (const name of nodes) this.boot(name);
  }

  /** The engine of a node that has just started. */
  boot(name: string): void {
    const { host, store, bodies, fatals } = this.world.node(name);
    let seed = 0;
    const engine = new Engine({
      kinds: new Map([[this.#kind.kind, this.#kind]]),
      shardCount,
      store,
      log: host,
      hasBody: (hash) => bodies.isExpected(hash),
      isStorageFull: () => false,
      clock: this.world.clock,
      random: { bytes: (count) => Uint8Array.from({ length: count }, () => (seed = (seed * 31 + 7) % 251)) },
      limits,
      reports: {
        bug: (what, error) => void (error instanceof CorruptRowError ? this.damage : fatals).push({ what, error }),
        turn: () => undefined,
        slow: () => undefined,
        noticeFailed: (_kind, what, error) => void fatals.push({ what, error }),
      },
      fatal: (error) => fatals.push(error),
    });
    engine.start();
    this.engines.set(name, engine);
  }

  ask(
    name: string,
    key: string,
    command: { readonly kind: string },
    id?: CommandId,
    bodies: readonly BodyAttachment[] = [],
  ): { outcome?: Outcome } {
    const asked: { outcome?: Outcome } = {};
    this.engines.get(name)!.ask(
      {
        kind: this.#kind.kind,
        key,
        command,
        id: id ?? { caller: name, seq: ++this.#seq },
        settledBelow: 0,
        principal: { kind: 'operator', id: 'test' },
        trace: 'test',
        bodies,
        timeoutMs: 30_000,
      },
      (outcome) => {
        asked.outcome = outcome;
      },
    );
    return asked;
  }

  async value(name: string, key: string): Promise<unknown> {
    let answer: unknown = 'none';
    const principal = { kind: 'operator', id: 'test' } as const;
    this.engines.get(name)!.query({ kind: 'counter', key, query: { kind: 'value' }, principal }, (outcome) => {
      answer = outcome.ok ? outcome.answer : outcome.error.code;
    });
    await this.world.settle();
    return answer;
  }
}

const answerOf = ({ outcome }: { outcome?: Outcome }): unknown =>
  outcome === undefined ? 'none' : outcome.ok ? outcome.answer : outcome.error.code;

void test('engine: on a lone node commands, notices and timers have their effect once, over a restart', async () => {
  const cluster = new EngineCluster(['n1']);
  const { world } = cluster;
  await world.settle();
  const id = { caller: 'smtp', seq: 1 };
  const added = cluster.ask('n1', 'a', { kind: 'add', by: 2 } as never, id);
  cluster.ask('n1', 'a', { kind: 'tell', to: ['b', 'c'], by: 5 } as never);
  cluster.ask('n1', 'd', { kind: 'addLater', name: 't', dueMs: world.clock.nowMs() + 60_000 } as never);
  await world.settle();
  assert.equal(answerOf(added), 2);
  assert.equal(await cluster.value('n1', 'c'), 5);
  world.crash('n1');
  world.start('n1');
  cluster.boot('n1');
  await world.settle();
  const again = cluster.ask('n1', 'a', { kind: 'add', by: 2 } as never, id);
  await world.pass(61_000, 10_000);
  assert.equal(answerOf(again), 2);
  assert.equal(await cluster.value('n1', 'a'), 3);
  assert.equal(await cluster.value('n1', 'b'), 5);
  assert.equal(await cluster.value('n1', 'd'), 1);
});

void test('engine: a notice that rotted at its leader is sent by another node, which has it', async () => {
  const cluster = new EngineCluster(names);
  const { world } = cluster;
  await world.settle();
  const source = shardOf('counter', 'a', shardCount);
  const target = shardOf('counter', 'b', shardCount);
  assert.notEqual(source, target);
  await world.elect('n1', [source]);
  await world.elect('n2', [target]);
  // Nothing brings it to another node here.
  cluster.ask('n1', 'a', { kind: 'tell', to: ['b'], by: 5 } as never);
  await world.pass(1_000);
  world.crash('n1');
  const { disk } = world.node('n1');
  const { start, end } = below(rowKey([keyspace.outbox, source]));
  const [row] = disk.range(start, end, 1, false);
  disk.apply([{ key: row!.key, value: row!.value.map((byte) => byte ^ 1) }]);
  world.start('n1');
  cluster.boot('n1');
  await world.settle();
  await world.elect('n1', [source]);
  await world.settle();
  assert.equal(cluster.damage.length, 1);
  assert.ok(!world.host('n1').serves(shardId(source)), 'it gives its copy up');
  await world.elect('n2', [source]);
  await world.pass(2_000);
  assert.equal(await cluster.value('n2', 'b'), 5);
  assert.equal(world.host('n1').status()[source]!.isInstalling, false, 'and has a new one');
});

void test('engine: an answer leaves when two of three have it; after a takeover a retry gets the same answer, once', async () => {
  const cluster = new EngineCluster(names);
  const { world } = cluster;
  await world.settle();
  await world.elect('n1');
  const id = { caller: 'smtp', seq: 1 };
  const added = cluster.ask('n1', 'a', { kind: 'add', by: 2 } as never, id);
  await world.turn();
  await world.commit('n1');
  for (let i = 0; i < 5; i++) await world.turn();
  assert.equal(answerOf(added), 'none');
  await world.settle();
  assert.equal(answerOf(added), 2);

  world.cut('n1', 'n2');
  world.cut('n1', 'n3');
  const lost = cluster.ask('n1', 'a', { kind: 'add', by: 100 } as never);
  await world.settle();
  assert.equal(answerOf(lost), 'none');
  world.suspect('n1');
  await world.elect('n2');
  const again = cluster.ask('n2', 'a', { kind: 'add', by: 2 } as never, id);
  await world.settle();
  assert.equal(answerOf(again), 2);
  assert.equal(await cluster.value('n2', 'a'), 2);
  assert.equal(await cluster.value('n1', 'a'), 'none', 'the old leader cannot confirm that it leads');

  world.heal('n1', 'n2');
  world.heal('n1', 'n3');
  world.lives('n1');
  await world.pass(1_000);
  assert.equal(answerOf(lost), 'notLeader');
  const elsewhere = cluster.ask('n1', 'a', { kind: 'add', by: 1 } as never);
  assert.equal(answerOf(elsewhere), 'notLeader');
  assert.ok(shardOf('counter', 'a', shardCount) < shardCount);
});

/** A domain with five mails in its queue, led by n1; each node has a courier of its own. */
async function queueOfThree(limited: Partial<DeliveryPolicy>) {
  const cluster = new EngineCluster(names, deliveryDomain);
  const { world } = cluster;
  const ask = async (node: string, command: object, bodies: readonly BodyAttachment[] = []): Promise<Work> => {
    const asked = cluster.ask(node, 'example.net', command as never, undefined, bodies);
    await world.settle();
    assert.ok(asked.outcome?.ok, JSON.stringify(asked));
    return asked.outcome.answer as Work;
  };
  await world.settle();
  await world.elect('n1');
  for (let i = 0; i < 5; i++) {
    const sample = sampleOutgoing();
    const [{ hash }, bytes] = [sample.body, Buffer.from(sample.mailId)];
    const message = { ...sample, body: { hash, sizeBytes: bytes.length } };
    await ask('n1', { kind: 'enqueue', message, recipients: [to('bob@example.net')] }, [{ hash, bytes }]);
  }
  const from = (node: string) => ({ courier: { node, start: 'first' }, policy: { ...samplePolicy, ...limited } });
  return {
    world,
    begin: (node: string, mailsMax: number) => ask(node, { kind: 'begin', ...from(node), mailsMax }),
    finish(node: string, { dialogue, jobs }: Work) {
      const results = jobs.map((job) => resultOf(job, 'delivered'));
      return ask(node, { kind: 'finish', ...from(node), dialogue, results, mailsMax: 0 });
    },
    async takeOver(): Promise<void> {
      world.crash('n1');
      world.suspect('n1');
      await world.elect('n2');
    },
  };
}

void test('takeover: the next leader of a delivery domain goes on with its rate, and grants no fresh burst', async () => {
  const queue = await queueOfThree({ perMinute: 2, concurrency: 5 });
  assert.equal((await queue.begin('n1', 5)).jobs.length, 1);
  await queue.takeOver();
  assert.equal((await queue.begin('n2', 5)).jobs.length, 0);
  await queue.world.pass(25_000, 5_000);
  assert.equal((await queue.begin('n2', 5)).jobs.length, 0);
  await queue.world.pass(5_000, 5_000);
  assert.equal((await queue.begin('n2', 5)).jobs.length, 1);
});

void test("takeover: the dead leader's dialogue counts against the domain's concurrency until its time is up", async () => {
  const queue = await queueOfThree({ concurrency: 2, attemptTimeoutMs: 20_000 });
  assert.ok((await queue.begin('n1', 1)).dialogue);
  await queue.takeOver();
  const second = await queue.begin('n2', 1);
  assert.ok(second.dialogue);
  assert.equal((await queue.begin('n2', 1)).dialogue, null);
  await queue.finish('n2', second);
  await queue.world.pass(25_000, 5_000);
  for (const jobs of [1, 1, 0]) assert.equal((await queue.begin('n2', 1)).jobs.length, jobs);
});
