/** When a thread's heap is collected, and when it is left alone. */
// Tier: heavy
// Alone: it looks at the memory of its process.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { noteCodeLoaded, ownHeap, RestingHeap } from '../../../runtime/threads/resting-heap.ts';
import { systemClock } from '../../../runtime/base/clock.ts';
import { setMemoryLimit } from '../../../runtime/base/memory.ts';
import { CallThread } from '../../../runtime/threads/call-thread.ts';
import { RequestThread } from '../../../runtime/threads/request-thread.ts';
import { FakeClock } from '../../support/fake-clock.ts';

const mebibyte = 1024 * 1024;
const checkMs = 1_000;

function world({
  liveMib = 20,
  workingMibMax = Number.POSITIVE_INFINITY,
  isCore = false,
  collectsEarly = false,
  expectsBursts = false,
} = {}) {
  const clock = new FakeClock();
  const is = {
    used: 90 * mebibyte,
    committed: 120 * mebibyte,
    collections: 0,
    process: 200 * mebibyte,
    trims: 0,
    busy: 0,
    cpuMs: 0,
  };
  let collecting = 0;
  const heap = new RestingHeap(clock, {
    workingBytesMax: workingMibMax * mebibyte,
    isCore,
    collectsEarly,
    expectsBursts,
    heap: {
      used: () => is.used,
      committed: () => is.committed,
      process: () => is.process,
      cpuMs: () => is.cpuMs,
      collect() {
        is.collections++;
        collecting = 0.25;
        is.used = liveMib * mebibyte;
        is.committed = (liveMib + 5) * mebibyte;
      },
      trim: () => void is.trims++,
      busy() {
        const share = is.busy + collecting;
        collecting = 0;
        return share;
      },
    },
  });
  /** Lets time pass, in which the thread allocates that much each second. Over 5 MiB keep it busy. */
  const pass = (seconds: number, allocatedMib: number): void => {
    is.busy = allocatedMib > 5 ? 0.5 : 0.01;
    for (let second = 0; second < seconds; second++) {
      is.used += allocatedMib * mebibyte;
      is.committed = Math.max(is.committed, is.used);
      is.cpuMs += is.busy * checkMs;
      clock.advance(checkMs);
    }
  };
  return { clock, is, heap, pass };
}

void test('a heap is collected once its thread has rested for 15 seconds', () => {
  const { is, pass } = world();
  pass(20, 6);
  pass(14, 0);
  assert.equal(is.collections, 0);
  pass(1, 0);
  assert.equal(is.collections, 1);
});

void test('a thread whose load returns soon after a collection keeps its code until it has rested for a minute', () => {
  const { is, pass } = world();
  for (let burst = 0; burst < 5; burst++) {
    pass(10, 6);
    pass(30, 0);
  }
  assert.equal(is.collections, 1);
  pass(29, 0);
  assert.equal(is.collections, 1);
  pass(1, 0);
  assert.equal(is.collections, 2);

  pass(60, 0);
  pass(10, 6);
  pass(15, 0);
  assert.equal(is.collections, 3, 'a burst after a long pause is followed by the usual rest');
});

void test('a thread that expects bursts rests for a minute after its first one, but not after its start', () => {
  const { is, pass } = world({ expectsBursts: true });
  pass(15, 0);
  assert.equal(is.collections, 1);

  pass(100, 0);
  pass(10, 6);
  pass(59, 0);
  assert.equal(is.collections, 1);
  pass(1, 0);
  assert.equal(is.collections, 2);
});

void test('a short periodic task does not prevent a rest', () => {
  const { clock, is } = world();
  for (let second = 0; second < 15; second++) {
    is.busy = second % 10 === 0 ? 0.05 : 0;
    clock.advance(checkMs);
  }
  assert.equal(is.collections, 1);
});

void test('a worker that serves a light, steady load is not paused for a collection', () => {
  const { clock, is } = world();
  is.busy = 0.04;
  clock.advance(100 * checkMs);
  assert.equal(is.collections, 0);
});

void test('a worker frees the garbage of its start in its first idle second, and later waits for a rest', () => {
  const { is, pass } = world({ collectsEarly: true });
  pass(1, 6);
  assert.equal(is.collections, 0);
  pass(1, 0);
  assert.equal(is.collections, 1);
  is.committed += 30 * mebibyte;
  pass(10, 0);
  assert.equal(is.collections, 1);
});

void test('the garbage of code that was loaded on demand is freed once, in the next idle second', () => {
  const { is, pass } = world();
  noteCodeLoaded();
  pass(3, 6);
  assert.equal(is.collections, 0);
  pass(1, 0);
  assert.equal(is.collections, 1);
  pass(1, 6);
  pass(5, 0);
  assert.equal(is.collections, 1);
});

void test('a worker that starts under load is not collected in its first short pause', () => {
  const { is, pass } = world({ collectsEarly: true });
  pass(3, 6);
  pass(14, 0);
  assert.equal(is.collections, 0);
  pass(1, 0);
  assert.equal(is.collections, 1);
});

void test('the core trims after its collection, and once a minute at work; other threads do not', () => {
  const [core, edge] = [world({ isCore: true }), world()];
  core.pass(120, 6);
  core.is.used = 90 * mebibyte;
  assert.equal(core.is.trims, 2);
  for (let second = 0; second < 15 && core.is.collections === 0; second++) core.pass(1, 0);
  assert.equal(core.is.collections, 1);
  const { trims } = core.is;
  core.pass(10, 0);
  assert.equal(core.is.trims, trims + 1);
  edge.pass(130, 0);
  assert.equal(edge.is.trims, 0);
});

void test('a core at rest trims when another thread has freed memory', () => {
  const { is, pass } = world({ isCore: true });
  pass(20, 0);
  const { trims } = is;
  is.process -= 20 * mebibyte;
  pass(10, 0);
  assert.equal(is.trims, trims + 1);
});

void test('pages of buffers that are gone go back to the system, also between those that stay', () => {
  ownHeap.trim();
  const buffers = Array.from({ length: 2_000 }, () => Buffer.allocUnsafeSlow(50_000).fill(1).buffer);
  for (const [at, buffer] of buffers.entries()) if (at % 20 !== 19) buffer.transfer(0);
  const before = process.memoryUsage.rss();
  ownHeap.trim();
  const givenBack = before - process.memoryUsage.rss();
  assert.ok(givenBack > 50 * mebibyte, `${givenBack} bytes of ${buffers.length} buffers`);
});

void test('a thread that may be interrupted is collected at work, too, once it uses a lot', () => {
  const { is, pass } = world({ workingMibMax: 64 });
  is.used = 30 * mebibyte;
  pass(5, 6);
  assert.equal(is.collections, 0);
  pass(5, 6);
  assert.equal(is.collections, 1);
  pass(5, 6);
  assert.equal(is.collections, 1);
});

void test('at rest it is not collected again for the little that comes', () => {
  const { is, pass } = world();
  pass(30, 0.1);
  pass(75, 0.1);
  assert.equal(is.collections, 1);
  pass(300, 0.1);
  assert.ok(is.collections >= 2 && is.collections <= 4, `${is.collections} for 30 MB in six minutes`);
});

void test('a thread that works is left to V8', () => {
  const { is, pass } = world();
  for (let round = 0; round < 5; round++) {
    pass(3, 30);
    is.used = 20 * mebibyte;
    pass(1, 30);
  }
  assert.equal(is.collections, 0);
});

void test('it rests also while V8 collects young objects in between', () => {
  const { is, pass } = world();
  for (let second = 0; second < 15; second++) {
    pass(1, 4);
    if (second % 2 === 1) is.used -= 8 * mebibyte;
  }
  assert.equal(is.collections, 1);
});

void test('a large heap is collected in a worker, but not in the core, whose pause other nodes would notice', () => {
  for (const isCore of [true, false]) {
    const { is, pass } = world({ isCore });
    is.used = 200 * mebibyte;
    pass(20, 0.1);
    assert.equal(is.collections, isCore ? 0 : 1);
  }
});

void test('nothing is looked at once it is stopped', () => {
  const { heap, is, pass } = world();
  heap.stop();
  pass(20, 0.5);
  assert.equal(is.collections, 0);
});

/** Returns the bytes that the main thread and a worker released while idle, in a process with these Node options. */
function releasedWith(...options: string[]): { used: number; committed: number }[] {
  const child = fileURLToPath(new URL('./idle-heap.child.ts', import.meta.url));
  const lines = execFileSync(process.execPath, [...options, child], { encoding: 'utf8' });
  return lines
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as { used: number; committed: number });
}

void test('the real heaps of the main thread and of a worker shrink', () => {
  const threads = releasedWith('--expose-gc');
  assert.equal(threads.length, 2);
  for (const { used, committed } of threads) {
    assert.ok(used > 15 * mebibyte, 'the garbage is collected');
    assert.ok(committed > 15 * mebibyte, 'its pages are released');
  }
});

void test('threads that serve calls or requests are collected when memory is tight', async (t) => {
  const entry = new URL('./growing-thread.child.ts', import.meta.url);
  const calls = new CallThread('calls', entry);
  const requests = new RequestThread({ name: 'requests', entry, config: 'requests', clock: systemClock });
  t.after(() => [calls.stop(), requests.stop()]);
  // A thread inherits the limit at its start.
  setMemoryLimit(32 * mebibyte);
  const answers = Promise.all([calls.call(null, []), requests.ask(null, 60_000)]);
  setMemoryLimit(Number.POSITIVE_INFINITY);
  assert.deepEqual(await answers, ['collected', 'collected']);
});

void test('without --expose-gc and without native addons, idle threads keep running', () => {
  assert.equal(releasedWith('--no-addons').length, 2);
});
