/** A folder that is larger than what a worker may remember. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NumberRange, SelectedFolder } from '../../../../../actors/edge/imap/mirror/selected-folder.ts';
import { search, type SearchContext } from '../../../../../actors/edge/imap/search/search.ts';
import { SearchCache } from '../../../../../actors/edge/imap/search/search-cache.ts';
import { StructureCache } from '../../../../../actors/edge/imap/structure-cache.ts';
import { packStructure } from '../../../../../actors/mail/mime/packed.ts';
import { structureOf } from '../../../../../actors/mail/mime/read-structure.ts';

const messages = 21_000;
const raw = Buffer.from('Subject: a\r\n\r\nsome words\r\n');
const structure = packStructure(structureOf(raw));
const body = { hash: 'a', sizeBytes: raw.length };
const messageAt = (uid: number): unknown => ({
  uid,
  internalDateMs: 0,
  sizeBytes: raw.length,
  body,
  structure,
  prefix: new Uint8Array(0),
  header: { from: '' },
});

async function* pages(ranges: readonly NumberRange[]): AsyncIterable<readonly unknown[]> {
  for (const [from, to] of ranges) {
    await Promise.resolve();
    yield Array.from({ length: to - from + 1 }, (_, i) => messageAt(from + i));
  }
}

/** Sequence numbers are UIDs. */
const folder = {
  folderId: 1,
  uidValidity: 1,
  messages,
  uidAt: (number: number) => number,
  sequenceOf: (uid: number) => uid,
  numbersIn: (ranges: readonly NumberRange[]) =>
    ranges.map(([from, to]) => [Math.max(1, from), Math.min(to, messages)]),
  read: pages,
  outlineOf: () => Promise.resolve(null),
} as unknown as SelectedFolder;

void test('a search for a text in a large folder remembers a bounded part, which the next one finds', async () => {
  let reads = 0;
  const core = { readBody: () => Promise.resolve((reads++, raw)) } as unknown as SearchContext['core'];
  const memory = new SearchCache(1024 * 1024);
  let most = 0;
  const rest = (): Promise<void> => {
    most = Math.max(most, memory.bytes);
    return Promise.resolve();
  };
  const context = {
    core,
    mailboxId: 'm',
    folder,
    saved: [],
    memory,
    structures: new StructureCache(core),
    nowMs: 0,
    rest,
  };
  assert.deepEqual(await search(context, { kind: 'body', text: 'absent' }), []);
  assert.equal(reads, messages);
  assert.ok(memory.bytes <= memory.bytesMax);
  const kept = memory.bytes;

  reads = 0;
  assert.deepEqual(await search(context, { kind: 'body', text: 'absent' }), []);
  assert.ok(reads < messages - 1_000, `${reads} were read again`);
  const each = kept / (messages - reads);
  assert.ok(most < memory.bytesMax + 12_000 * each, `${most} bytes at a time, ${each} a message`);
});
