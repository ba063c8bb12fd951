/** Lists of the whole cluster: each shard from one node that serves it, or an error that says what is missing. */
// Tier: heavy
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clusterTarget } from '../../../cluster/rpc/cluster-target.ts';
import { kind } from '../../../cluster/rpc/wire.ts';
import { shardOf } from '../../../runtime/actor/shard.ts';
import { refused, tryLater } from '../../../runtime/base/errors.ts';
import { nodeId } from '../../../runtime/base/ids.ts';
import { CorruptRowError } from '../../../runtime/codec/row.ts';
import type { CoreTarget } from '../../../runtime/threads/core-target.ts';
import { ReadingWorld, shardCount } from './reading-world.ts';

const keys = Array.from({ length: 40 }, (_, i) => `d${i}.example`);
const inOrder = keys.toSorted((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
const shardsOf = (argument: unknown): readonly number[] => (argument as { shards: readonly number[] }).shards;

/** All nodes have a copy of everything; shard 0 and 3 are led by n1, 1 by n2, 2 by n3. */
function threeNodes(): ReadingWorld {
  const world = new ReadingWorld(['n1', 'n2', 'n3']);
  for (const [shard, name] of ['n1', 'n2', 'n3', 'n1'].entries()) world.lead(shard, name);
  for (const { answers, id } of world.nodes) {
    answers.set('actors', (argument) => {
      const { after, limit } = argument as { after: string | null; limit: number };
      const own = inOrder.filter((key) => shardsOf(argument).includes(shardOf('queue', key, shardCount)));
      return own.filter((key) => after === null || key > after).slice(0, limit);
    });
    answers.set('events', (argument) =>
      shardsOf(argument).map((shard) => ({ shard, atMs: 100 - shard, kind: 'queued', by: id })),
    );
    answers.set('deadLetters', (argument) =>
      shardsOf(argument).flatMap((shard) => [
        { shard, index: 9 },
        { shard, index: 8 },
      ]),
    );
    answers.set('findEvents', (argument) => [`m${shardsOf(argument)[0]}`, 'm9']);
    answers.set('status', () => `status of ${id}`);
    answers.set('retryDeadLetter', () => `retried at ${id}`);
  }
  return world;
}

void test('actors of all shards are listed once, in order, over pages of any size', async () => {
  const world = threeNodes();
  for (const limit of [1, 7, 40, 100]) {
    const listed: string[] = [];
    for (let after: string | null = null; ; after = listed.at(-1)!) {
      const asked = world.nodes[1]!.gathering.inspect('actors', { kind: 'queue', after, limit });
      const page = (await world.until(asked)) as string[];
      listed.push(...page);
      if (page.length < limit) break;
    }
    assert.deepEqual(listed, inOrder, `pages of ${limit}`);
  }
});

void test('events come from the leader of each shard, oldest first', async () => {
  const world = threeNodes();
  const lines = (await world.until(world.nodes[1]!.gathering.inspect('events', { subject: 'm1' }))) as {
    shard: number;
    by: string;
  }[];
  assert.deepEqual(
    lines.map(({ shard, by }) => `${shard} ${by}`),
    ['3 n1', '2 n3', '1 n2', '0 n1'],
  );
});

void test('of two nodes that both say that they serve a shard, the one that is known as its leader is believed', async () => {
  const world = threeNodes();
  world.nodes[0]!.serves.add(1);
  const lines = (await world.until(world.nodes[0]!.gathering.inspect('events', { subject: 'm1' }))) as {
    shard: number;
    by: string;
  }[];
  assert.deepEqual(
    lines.filter(({ shard }) => shard === 1).map(({ by }) => by),
    ['n2'],
  );
});

void test('dead letters of all nodes are one list; what is done with one is done where its shard is served', async () => {
  const world = threeNodes();
  const letters = await world.until(world.nodes[2]!.gathering.inspect('deadLetters', { limit: 5 }));
  assert.deepEqual(letters, [
    { shard: 0, index: 8 },
    { shard: 0, index: 9 },
    { shard: 1, index: 8 },
    { shard: 1, index: 9 },
    { shard: 2, index: 8 },
  ]);
  const { gathering } = world.nodes[2]!;
  assert.equal(await world.until(gathering.inspect('retryDeadLetter', { shard: 1, index: 8 })), 'retried at n2');
  assert.equal(await world.until(gathering.inspect('retryDeadLetter', { shard: 2, index: 8 })), 'retried at n3');
  world.mesh.cut('n3', 'n2');
  world.clock.advance(5);
  await assert.rejects(world.until(gathering.inspect('retryDeadLetter', { shard: 1, index: 8 })), {
    code: 'notReached',
  });
});

void test("the leader's refusal reaches the node that asked", async () => {
  const world = threeNodes();
  world.nodes[1]!.answers.set('retryDeadLetter', () => {
    throw refused('noSuchDeadLetter', 'Dead letter 1.8 does not exist.');
  });
  await assert.rejects(world.until(world.nodes[2]!.gathering.inspect('retryDeadLetter', { shard: 1, index: 8 })), {
    code: 'noSuchDeadLetter',
    transient: false,
  });
});

void test('a list that would lack shards fails, with who is missing; a story is told as far as it is known', async () => {
  const world = threeNodes();
  world.mesh.stall('n2', 'n1');
  const page = { kind: 'queue', after: null, limit: 100 };
  await assert.rejects(world.until(world.nodes[0]!.gathering.inspect('actors', page)), (error: Error) => {
    assert.match(error.message, /1 of 4 shards have no reachable leader \(n2 did not answer\)/);
    return (error as Error & { code: string; transient: boolean }).code === 'listIncomplete';
  });
  const lines = (await world.until(world.nodes[0]!.gathering.inspect('events', { subject: 'm1' }))) as unknown[];
  assert.equal(lines.length, 3);
});

void test('a node on whose disk a row has rotted goes on when another one asks for a story', async () => {
  const world = threeNodes();
  world.nodes[2]!.answers.set('events', () => {
    throw new CorruptRowError('the checksum of a row does not match its bytes');
  });
  const lines = await world.until(world.nodes[0]!.gathering.inspect('events', { subject: 'm1' }));
  assert.equal((lines as unknown[]).length, 3);
});

void test('a takeover in the middle of a list is waited out', async () => {
  const world = threeNodes();
  world.lead(1, null);
  const listing = world.nodes[0]!.gathering.inspect('actors', { kind: 'queue', after: null, limit: 100 });
  world.clock.after(600, () => world.lead(1, 'n3'));
  assert.deepEqual(await world.until(listing), inOrder);
});

void test('a list is complete while leaders keep moving, although each try lacks a shard', async () => {
  const world = threeNodes();
  const { answers, gathering } = world.nodes[0]!;
  const listActors = answers.get('actors')!;
  let tries = 0;
  world.lead(1, null);
  answers.set('actors', (argument) => {
    if (tries++ > 0) {
      world.lead(1 + (tries % 2), 'n2');
      world.lead(2 - (tries % 2), null);
    }
    return listActors(argument);
  });
  assert.deepEqual(await world.until(gathering.inspect('actors', { kind: 'queue', after: null, limit: 100 })), inOrder);
});

void test('a subject is found on whichever node has it, each once', async () => {
  const world = threeNodes();
  const found = await world.until(world.nodes[0]!.gathering.inspect('findEvents', { messageId: 'x', limit: 20 }));
  assert.deepEqual(found, ['m0', 'm9', 'm1', 'm2']);
  const limited = await world.until(world.nodes[0]!.gathering.inspect('findEvents', { messageId: 'x', limit: 2 }));
  assert.deepEqual(limited, ['m0', 'm9']);
});

void test('that a subject is nowhere is said only when all nodes have looked for as long as they may', async () => {
  const world = threeNodes();
  for (const { answers } of world.nodes) answers.set('findEvents', () => []);
  const { gathering } = world.nodes[0]!;
  const search = { messageId: 'x', limit: 20, withinMs: 20_000 };
  assert.deepEqual(await world.until(gathering.inspect('findEvents', search)), []);
  world.mesh.stall('n2', 'n1');
  const beganMs = world.clock.nowMs();
  await assert.rejects(world.until(gathering.inspect('findEvents', search)), /\(n2 did not answer\)/);
  assert.ok(world.clock.nowMs() - beganMs < 30_000, 'it is not searched again');
  assert.ok(world.clock.nowMs() - beganMs >= 25_000);
  world.nodes[0]!.answers.set('findEvents', () => {
    throw tryLater('searchUnfinished', 'too many');
  });
  await assert.rejects(world.until(gathering.inspect('findEvents', search)), { code: 'searchUnfinished' });
  world.nodes[2]!.answers.set('findEvents', () => ['m3']);
  assert.deepEqual(await world.until(gathering.inspect('findEvents', search)), ['m3']);
});

void test('that nothing is known of a mail is not said while a shard has no leader', async () => {
  const world = threeNodes();
  for (const { answers } of world.nodes) answers.set('events', () => []);
  const story = () => world.until(world.nodes[0]!.gathering.inspect('events', { subject: 'm1' }));
  assert.deepEqual(await story(), []);
  world.lead(1, null);
  await assert.rejects(story(), { code: 'listIncomplete' });
});

void test('other topics are about one node; another is asked only what it lets others ask', async () => {
  const world = threeNodes();
  const { gathering } = world.nodes[0]!;
  assert.equal(await world.until(gathering.inspect('status', null)), 'status of n1');
  assert.equal(await world.until(gathering.inspectAt(nodeId('n3'), 'status', null)), 'status of n3');
  assert.equal(await world.until(gathering.inspectAt(nodeId('n1'), 'status', null)), 'status of n1');
  await assert.rejects(world.until(gathering.inspectAt(nodeId('n3'), 'secrets', null)), { code: 'unknownTopic' });
  assert.ok(world.nodes[2]!.inspected.every(({ topic }) => topic !== 'secrets'));
  world.mesh.cut('n1', 'n3');
  world.clock.advance(5);
  await assert.rejects(world.until(gathering.inspectAt(nodeId('n3'), 'status', null)), { code: 'notReached' });
});

void test('what an argument has wrong is said, and a share that is none is left out', async () => {
  const world = threeNodes();
  for (const { answers } of world.nodes) {
    answers.set('actors', () => {
      throw refused('badArgument', '"limit" is missing');
    });
  }
  await assert.rejects(world.until(world.nodes[0]!.gathering.inspect('actors', {})), { code: 'badArgument' });
  world.nodes[1]!.answers.set('events', () => 'no list');
  const lines = (await world.until(world.nodes[0]!.gathering.inspect('events', { subject: 'm' }))) as unknown[];
  assert.equal(lines.length, 3);
  world.nodes[1]!.answers.delete('events');
  const told = (await world.until(world.nodes[0]!.gathering.inspect('events', { subject: 'm' }))) as unknown[];
  assert.equal(told.length, 3, 'one that refuses is left out as well');
  world.mesh.deliver('n1', 'n2', [kind.inspect, 1, 'events', 'no bytes']);
  assert.deepEqual(world.nodes[1]!.refusedFrames, ['frameRefused']);
});

void test("a node's target becomes the cluster's: calls by the router, bodies from here first, topics as they are", async () => {
  const told: string[] = [];
  let failure = refused('bodyMissing', 'not here');
  const local: CoreTarget = {
    shardCount,
    ask: () => assert.fail('the router asks the engine'),
    query: () => assert.fail('the router asks the engine'),
    readBody: (hash) => (hash === 'here' ? Promise.resolve(new Uint8Array(1)) : Promise.reject(failure)),
    subscribe: (topic) => () => void told.push(`end ${topic}`),
    inspect: () => assert.fail('it is gathered'),
    count: (metric, labels) => void told.push(`${metric} ${Object.values(labels).join()}`),
  };
  const target = clusterTarget(local, {
    router: {
      ask: (_request, settle) => settle({ ok: true, answer: 1 }),
      query: (_request, settle) => settle({ ok: false, error: refused('no', 'no').data }),
    },
    bodies: {
      read: (hash) =>
        hash === 'there' ? Promise.resolve(new Uint8Array(2)) : Promise.reject(refused('bodyMissing', '')),
    },
    gathering: { inspect: (topic) => Promise.resolve(topic) },
    news: { follow: (name) => () => void told.push(`end of ${name.join('/')}`) },
  });
  target.ask({} as never, (outcome) => told.push(`ask ${outcome.ok}`));
  target.query({} as never, (outcome) => told.push(`query ${outcome.ok}`));
  target.subscribe('settings', () => undefined)();
  target.subscribe('row mailbox ann h', () => undefined)();
  assert.deepEqual(told, [
    'ask true',
    'ringpost_commands_refused_total no',
    'query false',
    'end settings',
    'end of mailbox/ann/h',
  ]);
  assert.equal((await target.readBody('here', undefined)).length, 1);
  assert.equal((await target.readBody('there', undefined)).length, 2);
  await assert.rejects(target.readBody('nowhere', undefined), { code: 'bodyMissing' });
  failure = refused('bodyDamaged', 'rotten');
  assert.equal((await target.readBody('there', undefined)).length, 2);
  await assert.rejects(target.readBody('nowhere', undefined), { code: 'bodyDamaged' });
  failure = refused('bodyUnreadable', 'encrypted');
  await assert.rejects(target.readBody('there', undefined), { code: 'bodyUnreadable' });
  assert.equal(await target.inspect('actors', null), 'actors');
});

void test('a list does not wait for a node that falls suspect, when others serve all shards', async () => {
  const world = threeNodes();
  world.lead(1, 'n3');
  world.mesh.stall('n1', 'n2');
  world.clock.after(500, () => world.suspect('n2'));
  const begunMs = world.clock.monotonicMs();
  const asked = world.nodes[0]!.gathering.inspect('actors', { kind: 'queue', after: null, limit: 100 });
  assert.deepEqual(await world.until(asked), inOrder);
  assert.ok(world.clock.monotonicMs() - begunMs < 600);
});

void test('what is not asked again waits for a node that was suspect for a moment: a story, and one node alone', async () => {
  const world = threeNodes();
  world.mesh.stall('n1', 'n2');
  world.clock.after(500, () => world.suspect('n2'));
  world.clock.after(600, () => world.mesh.unstall('n1', 'n2'));
  const { gathering } = world.nodes[0]!;
  const asked = [gathering.inspect('events', { subject: 'm' }), gathering.inspectAt(nodeId('n2'), 'status', null)];
  const [events, status] = await world.until(Promise.all(asked));
  assert.equal((events as unknown[]).length, shardCount);
  assert.equal(status, 'status of n2');
});

void test('who asks for a whole story gets it when the next leader serves, or an error, and never a part', async () => {
  const world = threeNodes();
  const story = () => world.until(world.nodes[0]!.gathering.inspect('events', { subject: 'm1', isWhole: true }));
  world.lead(1, null);
  await assert.rejects(story(), { code: 'listIncomplete' });
  world.clock.after(300, () => world.lead(1, 'n3'));
  assert.equal(((await story()) as unknown[]).length, shardCount);
});

void test('a suspect that still leads is asked, and holds a list up only for a moment when it is dead', async () => {
  const world = threeNodes();
  const story = () => world.until(world.nodes[0]!.gathering.inspect('events', { subject: 'm1', isWhole: true }));
  world.suspect('n2');
  assert.equal(((await story()) as unknown[]).length, shardCount);

  world.mesh.stall('n1', 'n2');
  world.clock.after(100, () => world.lead(1, 'n3'));
  const begunMs = world.clock.monotonicMs();
  assert.equal(((await story()) as unknown[]).length, shardCount);
  assert.ok(world.clock.monotonicMs() - begunMs < 600);
});

void test('a suspect is not believed of a shard that another one is known to lead', async () => {
  const world = threeNodes();
  world.suspect('n2');
  world.nodes[1]!.serves.add(2);
  world.mesh.stall('n3', 'n1');
  const begunMs = world.clock.monotonicMs();
  const story = world.nodes[0]!.gathering.inspect('events', { subject: 'm1', isWhole: true });
  await assert.rejects(world.until(story), { code: 'listIncomplete' });
  assert.ok(world.clock.monotonicMs() - begunMs < 15_000, 'it is said while somebody still waits for it');
});

void test('a node that answers after six seconds is waited for only if its link is known to be slow', async () => {
  const world = threeNodes();
  const late = () => new Promise((resolve) => void world.clock.after(6_000, () => resolve('late')));
  world.nodes[1]!.answers.set('status', late);
  const ask = () => world.until(world.nodes[0]!.gathering.inspectAt(nodeId('n2'), 'status', null));
  await assert.rejects(ask(), { code: 'notReached' });
  world.slackMs = 1_000;
  assert.equal(await ask(), 'late');
});
