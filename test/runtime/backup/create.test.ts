/** The backup job against a scripted source and writer, in virtual time. */
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { type BackupEvent, createBackup, retryTimeoutMs, stalledAfterMs } from '../../../runtime/backup/create.ts';
import { releaseAfterMs } from '../../../runtime/backup/cut-copier.ts';
import type { BackupSummary, BackupWriter } from '../../../runtime/backup/repository/protocol.ts';
import { type BackupRow, type BackupSource, type ClusterFacts, renewEveryMs } from '../../../runtime/backup/source.ts';
import { refused, tryLater } from '../../../runtime/base/errors.ts';
import { type RowKey, rowKey } from '../../../runtime/store/keys.ts';
import { FakeClock } from '../../support/fake-clock.ts';
import { sleep } from '../../../runtime/base/waiting.ts';

const shardCount = 40;
const bodyBytes = 100_000;
const cluster = { clusterId: 'c', generation: 1, shardCount, replicas: 3, features: [] };
const row = (key: RowKey): BackupRow => ({ key, value: new Uint8Array(1) });
const nextTurn = () => new Promise<false>((resolve) => setImmediate(resolve, false));
const hashOf = (name: string): string => name.padEnd(43, 'A');
const nameOf = (hash: string): string => hash.replace(/A+$/, '');
const gone = tryLater('nodeWentAway', 'gone');

/** Each shard has two pages of rows, two bodies of its own, and one that all shards share. */
class World {
  readonly clock = new FakeClock();
  readonly interruption = new AbortController();
  /** Calls in order, as `name` or `name argument`. */
  readonly calls: string[] = [];
  readonly events: BackupEvent[] = [];
  readonly stored = new Set<string>();
  readonly missing = new Set<string>();
  readonly corrupt: RowKey[] = [];
  replaces: string | null = null;
  cluster: ClusterFacts = cluster;
  rowsSeen = 0;
  waits = false;
  stepMs = 100;
  before: (call: string) => unknown = () => undefined;

  async #call(call: string): Promise<void> {
    this.calls.push(call);
    await Promise.resolve();
    await this.before(call);
  }

  count(prefix: string): number {
    return this.calls.filter((call) => call.startsWith(prefix)).length;
  }

  async *#bodies(hashes: readonly string[]) {
    for (const hash of hashes) {
      await this.#call(`body ${nameOf(hash)}`);
      yield { hash, bytes: this.missing.has(nameOf(hash)) ? null : new Uint8Array(bodyBytes) };
    }
  }

  #source(): BackupSource {
    return {
      facts: () => this.#call('facts').then(() => this.cluster),
      begin: (_, replaces) => this.#call(`begin ${replaces}`),
      renew: () => this.#call(`renew ${this.clock.monotonicMs()}`),
      readRows: async (_, shard, section, cursor) => {
        await this.#call(`${section} ${shard}`);
        if (section === 'references') {
          const rows = [`a${shard}`, `b${shard}`, 'shared'].map((name) =>
            row(rowKey(['r', hashOf(name), shard, 'mailbox', 'ann', '1:7'])),
          );
          return { rows, corrupt: [], next: null };
        }
        const rows = [row(rowKey(['s', shard, cursor ?? 'first']))];
        return { rows, corrupt: this.corrupt.splice(0), next: cursor === null ? 'second' : null };
      },
      changes: () => this.#call('changes').then(() => null),
      readChanges: () => Promise.resolve(null),
      locateBodies: () => this.#call('locate').then(() => []),
      async *readPlaces() {},
      readBodies: (hashes) => this.#bodies(hashes),
      release: (_, shard) => this.#call(`release ${shard}`),
      end: () => this.#call('end'),
    };
  }

  #writer(): BackupWriter {
    const fixed = { id: 'b1', addedBytes: 0 };
    return {
      ...fixed,
      replaces: this.replaces,
      writeRows: async (_shard, _section, pages) => {
        for await (const page of pages) ok(page.length > 0);
      },
      earlier: null,
      patchRows: () => Promise.resolve(null),
      hasBody: (hash) => this.stored.has(nameOf(hash)),
      freeLater: () => undefined,
      writeBody: (hash) => this.#call(`write ${nameOf(hash)}`).then(() => void this.stored.add(nameOf(hash))),
      commit: (facts) =>
        this.#call('commit').then(() => ({ ...facts, ...fixed, finishedMs: 0, bodies: 0, dataBytes: 0 })),
      abort: () => this.#call('abort'),
    };
  }

  async run(bytesPerSecond = 0): Promise<BackupSummary> {
    const running = createBackup({
      source: this.#source(),
      repository: { write: () => Promise.resolve(this.#writer()) },
      inventoryOf: (rows) => {
        this.rowsSeen += rows.length;
        return {};
      },
      clock: this.clock,
      programVersion: '1.2.3',
      bytesPerSecond,
      waits: this.waits,
      signal: this.interruption.signal,
      onProgress: () => undefined,
      onEvent: (event) => void this.events.push(event),
    });
    const settled = running.then(
      () => true,
      () => true,
    );
    while (!(await Promise.race([settled, nextTurn()]))) this.clock.advance(this.stepMs);
    equal(this.clock.alarms, 0, 'no timer keeps the process alive');
    return running;
  }
}

void test('reads each body once, skips those at the target, and releases only shards that hold no wanted body', async () => {
  const world = new World();
  world.stored.add('a3').add('b3');
  world.stepMs = releaseAfterMs;
  world.before = (call) => call === 'changes' && sleep(world.clock, releaseAfterMs);
  deepEqual((await world.run()).omitted, []);
  equal(world.stored.size, 2 * shardCount + 1);
  equal(world.count('body '), 2 * shardCount - 1);
  equal(world.rowsSeen, 2 * shardCount);
  const at = (call: string): number => world.calls.lastIndexOf(call);
  equal(world.count('release'), 1);
  ok(at('rows 3') < at('release 3'));
  deepEqual(world.calls.slice(-2), ['end', 'commit']);
});

void test('repeats every call after a transient error, without reading a body or counting a row twice', async () => {
  const world = new World();
  const failed = new Set<string>();
  world.before = (call) => {
    if (/^(write|commit)/.test(call) || failed.has(call)) return;
    failed.add(call);
    throw failed.size % 2 === 0 ? gone : refused('notRunning', 'restarting');
  };
  await world.run();
  equal(world.count('write '), 2 * shardCount + 1);
  equal(world.stored.size, 2 * shardCount + 1);
  equal(world.rowsSeen, 2 * shardCount);
});

void test('fails when the node stays away, frees the lock, and says that the cut remains', async () => {
  const world = new World();
  world.before = (call) => {
    if (world.stored.size > 5 && call !== 'abort' && !call.startsWith('write')) throw gone;
  };
  await rejects(world.run(), { code: 'nodeWentAway' });
  ok(world.clock.monotonicMs() >= retryTimeoutMs);
  deepEqual([world.calls.at(-1), world.count('commit'), world.events.at(-1)?.kind], ['abort', 0, 'cutNotEnded']);
});

for (const [name, failingCall, error] of [
  ['the target fails', 'write b7', tryLater('targetFull', 'full')],
  ['the cut is lost', 'rows 20', refused('cutLost', 'lost')],
  ['another backup is running', 'begin undefined', refused('cutInUse', 'busy')],
] as const) {
  void test(`ends the cut and frees the lock without a retry when ${name}`, async () => {
    const world = new World();
    world.before = (call) => {
      if (call === failingCall) throw error;
    };
    await rejects(world.run(), error);
    deepEqual([world.count(failingCall), world.count('commit'), world.calls.slice(-2)], [1, 0, ['end', 'abort']]);
  });
}

void test('an interruption does not wait for the throttle, and writes no manifest', async () => {
  const world = new World();
  world.clock.after(1_000, () => world.interruption.abort(gone));
  await rejects(world.run(10), gone);
  ok(world.clock.monotonicMs() < 2_000);
  deepEqual([world.count('commit'), world.calls.slice(-2)], [0, ['end', 'abort']]);
});

void test('keeps to the rate, and renews the cut meanwhile, also after a failed renewal', async () => {
  const world = new World();
  world.before = (call) => {
    if (call.startsWith('renew') && world.count('renew') === 2) throw gone;
  };
  await world.run(bodyBytes);
  const elapsedMs = world.clock.monotonicMs();
  equal(Math.round(elapsedMs / 1000), 2 * shardCount + 1);
  const renewals = world.calls.filter((call) => call.startsWith('renew')).map((call) => Number(call.split(' ')[1]));
  const times = [0, ...renewals.toSpliced(1, 1), elapsedMs];
  ok(times.slice(1).every((ms, i) => ms - (times[i] as number) <= renewEveryMs));
});

void test('lists what the cluster cannot supply, and backs up the rest', async () => {
  const world = new World();
  world.missing.add('shared');
  world.corrupt.push(rowKey(['s', 0, 'mailbox', 'ann', 'h']));
  const { omitted } = await world.run();
  equal(omitted.length, 2);
  match(omitted.join('\n'), /body sharedA+ \(mailbox ann 1:7\)/);
  match(omitted.join('\n'), /"ann","h"/);
  equal(world.stored.size, 2 * shardCount);
});

void test('a body that vanished with the cut fails the backup', async () => {
  const world = new World();
  world.missing.add('shared');
  world.before = (call) => {
    if (call.startsWith('references') && world.count('body') > 0) throw refused('cutLost', 'lost');
  };
  await rejects(world.run(), { code: 'cutLost' });
});

void test('takes over the cut of the backup whose lock it took over', async () => {
  const world = new World();
  world.replaces = 'b0';
  await world.run();
  deepEqual([world.count('begin b0'), world.events], [1, [{ kind: 'resuming', backupId: 'b0' }]]);
});

void test('waits for the backup to another target if asked to, and is dated by its own cut', async () => {
  const world = Object.assign(new World(), { waits: true, stepMs: 5_000 });
  const freeMs = world.clock.nowMs() + 3 * retryTimeoutMs;
  world.before = (call) => {
    if (call.startsWith('begin') && world.clock.nowMs() < freeMs) throw refused('cutInUse', 'in use');
  };
  ok((await world.run()).startedMs >= freeMs);
  deepEqual(
    world.events.map(({ kind }) => kind),
    ['waiting'],
  );
});

void test('lets the cut expire while its target hangs, but not while it waits for its rate limit', async () => {
  const renewsAt = ({ calls }: World, atMs: number): boolean =>
    calls.some((call) => call.startsWith('renew') && Math.abs(Number(call.slice(6)) - atMs) <= 300_000);
  const [hung, slow] = [new World(), new World()];
  hung.stepMs = slow.stepMs = 300_000;
  hung.before = (call) => call === 'write a0' && sleep(hung.clock, 2 * stalledAfterMs);
  await Promise.all([hung.run(), slow.run(bodyBytes / ((2 * stalledAfterMs) / 1_000))]);
  deepEqual(
    [renewsAt(hung, stalledAfterMs / 2), renewsAt(hung, 1.5 * stalledAfterMs), renewsAt(slow, 1.5 * stalledAfterMs)],
    [true, false, true],
  );
});

void test('the backup of a library cluster records a row version that turned on just before the cut', async () => {
  const world = new World();
  world.cluster = { ...cluster, application: 'library', features: ['note@1'] };
  world.before = (call) => call.startsWith('begin') && (world.cluster = { ...world.cluster, features: ['note@2'] });
  deepEqual((await world.run()).cluster.features, ['note@2']);
});
