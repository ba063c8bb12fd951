import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FairPermits, withPermit } from '../../../runtime/threads/fair-permits.ts';

/** Requests are named by their client's letter and a number. */
function queueOf(permitCount: number, waitingMax: number, requests: string) {
  const permits = new FairPermits(permitCount, waitingMax);
  const granted: string[] = [];
  const rejected: string[] = [];
  const releases: (() => void)[] = [];
  for (const name of requests.split(' ')) {
    permits.request(name.charAt(0), (release) => {
      (release === null ? rejected : granted).push(name);
      if (release !== null) releases.push(release);
    });
  }
  const finishAll = (): void => {
    while (releases.length > 0) releases.shift()?.();
  };
  return { granted, rejected, releases, finishAll };
}

void test('no more permits are out than exist', () => {
  const { granted, releases } = queueOf(2, 10, 'a1 b1 c1 d1');
  assert.deepEqual(granted, ['a1', 'b1']);
  releases[0]?.();
  assert.deepEqual(granted, ['a1', 'b1', 'c1']);
});

void test('waiting clients take turns', () => {
  const { granted, finishAll } = queueOf(1, 10, 'a1 a2 a3 a4 b1 b2 c1');
  finishAll();
  assert.equal(granted.join(' '), 'a1 a2 b1 c1 a3 b2 a4');
});

void test('a full queue rejects the client with the most requests, not the newcomer', () => {
  const { granted, rejected, finishAll } = queueOf(1, 3, 'a1 a2 a3 a4 a5 b1 c1 d1');
  assert.equal(rejected.join(' '), 'a5 a4 a3 d1');
  finishAll();
  assert.equal(granted.join(' '), 'a1 a2 b1 c1');
});

void test('a job that fails returns its permit', async () => {
  const permits = new FairPermits(1, 1);
  const run = (job: () => Promise<number>) => withPermit(permits, 'a', job, () => new Error('full'));
  await assert.rejects(
    run(() => Promise.reject(new Error('broken'))),
    /broken/,
  );
  assert.equal(await run(() => Promise.resolve(7)), 7);
});
