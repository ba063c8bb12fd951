/** The `ringpost` command on the data directories of library nodes. The nodes run in this process. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { steadyPort } from '../../../drill/harness/process-ports.ts';
import { until } from '../../../drill/harness/wait.ts';
import { defineActor, type NodeOptions, startNode } from '../../../library/runtime.ts';
import { digestsOf } from '../../support/directory-content.ts';
import { onlyInLongRun } from '../../support/long-run.ts';
import { atEnd, tempDir } from '../../support/process-place.ts';

const waitMs = 180_000;
const bug = { isFixed: false };

const tally = defineActor({
  name: 'tally',
  notices: {
    add(turn) {
      if (!bug.isFixed) throw new Error('planted');
      turn.put('count', (turn.get<number>('count') ?? 0) + 1);
    },
  },
  queries: { count: (view) => view.get<number>('count') ?? 0 },
});

const note = defineActor({
  name: 'note',
  commands: {
    write: (turn, text: string) => turn.put('text', text),
    report: (turn) => turn.tell(tally, turn.key, 'add'),
  },
  queries: { read: (view) => view.get<string>('text') },
});

const player = defineActor({
  name: 'player',
  commands: {
    serve(turn): void {
      turn.tell(player, 'right', 'ball', turn.key);
      turn.setTimer('rest', turn.nowMs);
    },
  },
  notices: { ball: (turn, from: string): void => turn.tell(player, from, 'ball', turn.key) },
  timer() {
    throw new Error('planted');
  },
});

function ringpost(line: string): Promise<{ status: unknown; out: string; text: string }> {
  const words = [join(import.meta.dirname, '../../../bin/ringpost.mjs'), ...line.split(' ')];
  return new Promise((resolve) => {
    execFile(process.execPath, words, { timeout: waitMs }, (error, out, err) => {
      resolve({ status: error === null ? 0 : error.code, out, text: err + out });
    });
  });
}

async function start(t: TestContext, options: Partial<NodeOptions> = {}) {
  const data = options.data ?? join(tempDir(t), 'data');
  const node = await startNode({ kinds: [note, tally], log: () => undefined, ...options, data });
  atEnd(t, () => node.close());
  const run = (line: string) => ringpost(`${line} --data ${data}`);
  /** Checks the exit status, and that the screen gives no advice that is meant for the mail server. */
  const screen = async (line: string, expected = 0): Promise<string> => {
    const { status, text } = await run(line);
    assert.equal(status, expected, text);
    assert.doesNotMatch(text, /ringpost\S* (?:join|start)|\.toml/i);
    return text;
  };
  const json = async (line: string) => JSON.parse((await run(`${line} --json`)).out);
  return { node, data, run, screen, json };
}

void test('the command serves a library node, and refuses the commands for mail', async (t) => {
  const globals = [Request, Response];
  const { node, data, run, screen, json } = await start(t, { data: join(tempDir(t), 'long'.repeat(40)) });
  assert.match(await screen('status'), /^n1 · Ringpost/);
  assert.equal((await json('cluster status')).nodeCounts.alive, 1);
  assert.match((await run('set copies.count 5')).text, /has 1 \(n1\).*\[tooFewNodes\]/s);
  assert.equal((await json('get copies.count')).value, '3');
  assert.match(await screen('store verify'), /No damage was found/);
  assert.match(await screen('drain'), /n1 is drained/);
  assert.match((await run('domain add example.org')).text, /\[dataOfLibrary\]/);
  assert.deepEqual([Request, Response], globals);
  await node.close();

  const before = digestsOf(data);
  assert.match(await screen('status', 1), /start your program.*\[notRunning\]/);
  assert.match((await run('quickstart --set log.level=debug')).text, /\[dataOfLibrary\]/);
  assert.deepEqual(digestsOf(data), before);
  assert.match(await screen('token create'), /startNode\(.*seeds.*token/);
});

void test('an operator finds and ends a loop of notices, and a timer that fails', async (t) => {
  const logged: string[] = [];
  const { node, screen, json } = await start(t, { kinds: [player], log: ({ text }) => void logged.push(text) });
  await node.actor(player, 'left').ask('serve');
  assert.match(await screen('actor top'), /^player left +0 +[1-9][\d,]* +0 +player right$/m);

  await screen('actor pause player left');
  await assert.rejects(node.actor(player, 'left').ask('serve'), { code: 'actorPaused', transient: true });
  const status = await screen('status');
  assert.match(status, /player left was paused by local.*1 notice waits\n.*actor resume player left/);
  assert.match(status, /timer "rest" of player left .*planted.*\n.*actor cancel player left --timers --name rest/);

  const cancel = 'actor cancel player left --notices --timers';
  assert.match(await screen(cancel, 2), /Would cancel.*1 timer "rest"\n +1 notice "ball".*Add --yes/s);
  assert.equal((await json(`${cancel} --yes`)).count, 2);
  await screen('actor resume player left');
  assert.deepEqual(
    (await json('status')).problems.flatMap(({ code }: { code: string }) => (code === 'dataInMemory' ? [] : code)),
    ['deadLetters'],
  );
  assert.match(await screen('dead-letters retry --all'), /^Skipped 2 dead letters .*--cancelled/);
  assert.equal((await json('dead-letters list')).length, 2);
  assert.equal((await json('dead-letters retry --all --cancelled')).ids.length, 2);
  assert.ok(logged.includes('timer rest of player left: unexpected error'));
  assert.ok(logged.includes('an operator paused player left'));
});

void test('no way to name the directory lets the mail server change it', onlyInLongRun, async (t) => {
  const { node, data, run } = await start(t);
  await node.close();
  const file = join(tempDir(t), 'ringpost.toml');
  writeFileSync(file, `data = "${data}"\n`);
  const before = digestsOf(data);
  for (const line of [
    'start',
    'init',
    `join 127.0.0.1:${await steadyPort()} --token x`,
    'doctor',
    'set relay none',
    'token create ann@example.org',
  ]) {
    assert.match((await run(line)).text, /\[dataOfLibrary\]/, line);
  }
  for (const line of ['start', 'quickstart --set log.level=debug', 'account list']) {
    assert.match((await ringpost(`${line} --config ${file}`)).text, /\[data(OfLibrary|Foreign)\]/, line);
  }
  assert.deepEqual(digestsOf(data), before);
});

void test('dead letters can be listed, retried and dropped', onlyInLongRun, async (t) => {
  const { node, screen, json } = await start(t);
  for (const key of ['a', 'b']) await node.actor(note, key).ask('report');
  await until('both notices have failed', async () => (await json('status')).deadLetters === 2, waitMs);
  assert.match(await screen('status'), /dead-letters list/);
  assert.match(await screen('dead-letters list'), /tally a +add .*planted/);
  const [retried, dropped] = await json('dead-letters list');
  bug.isFixed = true;
  await screen(`dead-letters drop ${dropped.id}`);
  await screen('dead-letters retry --all');
  await until('the notice has run', async () => (await node.actor(tally, retried.key).query('count')) === 1, waitMs);
  assert.equal(await node.actor(tally, dropped.key).query('count'), 0);
  assert.deepEqual(await json('dead-letters list'), []);
});

void test('a cluster keeps its rows through join, drain, replace, leave and promote', onlyInLongRun, async (t) => {
  const address = async () => `127.0.0.1:${await steadyPort()}`;
  const first = await start(t, { listen: await address() });
  const { screen, json } = first;
  const add = async (nodeId: string) => {
    const { token, address: seed } = await json('token create');
    return await start(t, { nodeId, listen: await address(), seeds: [seed], token });
  };
  const healthy = () =>
    until('the cluster is healthy', async () => (await first.run('cluster status --check')).status === 0, waitMs);
  const stop = async ({ node }: typeof first, alive: number) => {
    await node.close();
    await until('the node is missed', async () => (await json('cluster status')).nodeCounts.alive === alive, waitMs);
  };
  const keys = Array.from({ length: 50 }, (_, at) => `key-${at}`);
  await Promise.all(keys.map((key) => first.node.actor(note, key).ask('write', key)));
  const [second, third] = [await add('n2'), await add('n3')];
  await healthy();
  for (const line of ['--help', 'token create', 'cluster members', 'cluster shards', 'store compact', 'clock status'])
    await screen(line);

  await screen('actor pause note paused');
  assert.match(await second.screen('drain'), /n2 is drained and can be stopped/);
  for (const each of [first, second, third]) assert.match(await each.screen('status'), /note paused was paused/);
  await third.screen('actor resume note paused');
  await second.node.actor(note, 'drained').ask('write', 'served');
  await second.screen('undrain');

  await screen('remove n3', 1);
  await stop(third, 2);
  assert.match(await screen('cluster status'), /start your program on n3/);
  const fourth = await add('n4');
  assert.match(await screen('replace n3 --with n4'), /n4 took its place/);
  await healthy();

  assert.match(await fourth.screen('leave'), /n4 has left/);
  await fourth.node.closed;
  await healthy();
  await screen('cluster status');

  await stop(second, 1);
  await screen('status');
  await until('a promotion is allowed', async () => (await json('promote --dry-run')).refusal === null, waitMs);
  assert.match(await screen('promote --yes'), /n1 now runs alone.*startNode/s);

  await add('n5');
  const sixth = await add('n6');
  await healthy();
  await stop(sixth, 2);
  assert.match(await screen('remove n6'), /n6 was removed/);
  assert.deepEqual(await Promise.all(keys.map((key) => first.node.actor(note, key).query('read'))), keys);
});
