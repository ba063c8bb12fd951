import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { closeSync, constants, mkdtempSync, openSync, readFileSync, readSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { systemClock } from '../../../runtime/base/clock.ts';
import { openLogger, threadLogger } from '../../../runtime/observe/logger.ts';

function opened(t: TestContext, path: string, flags: string | number): number {
  const fd = openSync(path, flags);
  t.after(() => closeSync(fd));
  return fd;
}

function directoryOf(t: TestContext): string {
  const path = mkdtempSync(join(tmpdir(), 'ringpost-lines-'));
  t.after(() => rmSync(path, { recursive: true }));
  return path;
}

const later = (ms: number): Promise<void> => new Promise((resolve) => void systemClock.after(ms, resolve));

void test('a log on a full disk loses its lines, and neither ends its process nor keeps it from its end', async (t) => {
  const sink = opened(t, '/dev/full', 'w');
  const core = openLogger({ node: 'n1', level: 'info', sink });
  const worker = threadLogger('smtp-1', 'info', sink);
  for (const log of [core, worker]) {
    for (let n = 0; n < 3; n++) {
      log.info({ n }, 'nobody reads this');
      await later(5);
    }
    log.fatal({}, 'nor this');
    log.flush();
  }
});

void test('all lines are there in their order once they are flushed, and those of a worker at once', (t) => {
  const path = join(directoryOf(t), 'log');
  const sink = opened(t, path, 'a');
  const found = (): unknown[] =>
    readFileSync(path, 'utf8')
      .split('\n')
      .filter((line) => line !== '')
      .map((line) => (JSON.parse(line) as { readonly n: unknown }).n);
  const worker = threadLogger('smtp-1', 'info', sink);
  worker.info({ n: 0 }, 'x');
  assert.deepEqual(found(), [0]);
  const core = openLogger({ node: 'n1', level: 'info', sink });
  const numbers = Array.from({ length: 1_000 }, (_, n) => n + 1);
  // The first is on its way by itself when the others are flushed, and may be behind them.
  for (const n of numbers) core.info({ n }, 'ü'.repeat(100));
  core.flush();
  assert.deepEqual(
    found().filter((n) => n !== 1),
    [0, ...numbers.slice(1)],
  );
});

void test('a reader that hangs gets the next lines when it reads again, and holds nobody up meanwhile', async (t) => {
  const path = join(directoryOf(t), 'pipe');
  execFileSync('mkfifo', [path]);
  const pipe = opened(t, path, constants.O_RDWR | constants.O_NONBLOCK);
  const core = openLogger({ node: 'n1', level: 'info', sink: pipe });
  for (let n = 0; n < 200; n++) core.info({ n }, 'x'.repeat(1_000));
  await later(20);
  let text = '';
  const piece = Buffer.alloc(65_536);
  for (let tries = 0; !text.includes('"n":199') && tries < 1_000; tries++) {
    try {
      text += piece.toString('utf8', 0, readSync(pipe, piece));
    } catch {
      await later(10);
    }
  }
  const numbers = [...text.matchAll(/"n":(\d+)/g)].map(([, n]) => Number(n));
  assert.deepEqual(
    numbers,
    Array.from({ length: 200 }, (_, n) => n),
  );
  const worker = threadLogger('smtp-1', 'info', pipe);
  const wait = t.mock.method(Atomics, 'wait');
  for (let n = 0; n < 500; n++) worker.info({ n }, 'x'.repeat(1_000));
  const waits = wait.mock.callCount();
  assert.ok(waits > 0 && waits <= 10, `${waits} waits: only the first line that does not fit may wait`);
});
