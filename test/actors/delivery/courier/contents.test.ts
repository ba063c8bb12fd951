/** Which bodies are asked for ahead, by what the core is asked. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Contents } from '../../../../actors/delivery/courier/contents.ts';
import type { Job } from '../../../../actors/delivery/delivery-domain/protocol.ts';
import type { CoreApi } from '../../../../runtime/threads/core-api.ts';

const pieceBytes = 1_000;

/** Jobs named by number, with bodies of these sizes, and the bodies that the core was asked for. */
function contentsOf(sizes: readonly number[]) {
  const asked: string[] = [];
  const readBody = (hash: string): Promise<Uint8Array> => {
    asked.push(hash);
    return Promise.resolve(new Uint8Array(sizes[Number(hash)]!));
  };
  const contents = new Contents({ readBody } as unknown as CoreApi, pieceBytes, assert.fail);
  const jobs = sizes.map((sizeBytes, index) => {
    const [attemptId, prefix] = [`attempt ${index}`, new Uint8Array(0)];
    return { attemptId, prefix, body: { hash: `${index}`, sizeBytes } } as unknown as Job;
  });
  return { contents, jobs, asked };
}

void test('small mails are asked for together, and again only when the next is not there', () => {
  const { contents, jobs, asked } = contentsOf([400, 400, 400, 400]);
  contents.loadAhead(jobs);
  assert.deepEqual(asked, ['0', '1']);
  contents.loadAhead(jobs.slice(1));
  assert.deepEqual(asked, ['0', '1']);
  contents.loadAhead(jobs.slice(2));
  assert.deepEqual(asked, ['0', '1', '2', '3']);
});

void test('the next mail is asked for whatever its size, and none with a large one', () => {
  const { contents, jobs, asked } = contentsOf([pieceBytes, 1, 1]);
  contents.loadAhead(jobs);
  assert.deepEqual(asked, ['0']);
  contents.loadAhead([]);
  assert.deepEqual(asked, ['0']);
});

void test('a mail that could not be read ahead is read again when it is its turn', async () => {
  let isThere = false;
  const readBody = (): Promise<Uint8Array> =>
    isThere ? Promise.resolve(new Uint8Array(4)) : Promise.reject(new Error('no node that has it answers'));
  const failed: string[] = [];
  const contents = new Contents({ readBody } as unknown as CoreApi, pieceBytes, ({ attemptId }) => {
    failed.push(attemptId);
  });
  const job = { attemptId: 'a', prefix: new Uint8Array(0), body: { hash: 'a', sizeBytes: 4 } } as unknown as Job;
  contents.loadAhead([job]);
  await new Promise((resolve) => setImmediate(resolve));
  assert.deepEqual(failed, ['a']);
  isThere = true;
  assert.notEqual(await contents.load(job), null);
});
