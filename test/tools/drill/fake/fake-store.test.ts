/** A stand-in that loses mail when it is to be sound fails the drill's tests now and then, by no fault of the drill. */
// Tier: long
import { deepEqual } from 'node:assert/strict';
import { statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { tempDir } from '../../../support/process-place.ts';
import { type FakeMail, FakeStore } from './fake-store.ts';

const mail = (messageId: string, ...boxes: string[]): FakeMail => ({ boxes, messageId, bytes: Buffer.from(messageId) });
const bodies = (store: FakeStore, box: string): string[] =>
  store.list(box).map(({ uid }) => store.body(box, uid).toString());

void test('stand-in: wherever a kill cuts a mail off, its resend is there once', (t) => {
  const root = tempDir(t);
  for (let written = 0, isWhole = false; !isWhole; written++) {
    const store = new FakeStore(join(root, String(written)));
    const index = join(store.directory, 'mails');
    store.keep(mail('one', 'ann'));
    const before = statSync(index).size;
    store.keep(mail('two', 'ann', 'bob'));
    isWhole = before + written === statSync(index).size;
    truncateSync(index, before + written);

    const other = new FakeStore(store.directory);
    other.keep(mail('two', 'ann', 'bob'));
    deepEqual([bodies(other, 'ann'), bodies(other, 'bob')], [['one', 'two'], ['two']], `after ${written} bytes`);
  }
});

void test('stand-in: a resend keeps the UID of the first, and comes to who did not have it', (t) => {
  const store = new FakeStore(tempDir(t));
  for (const each of [mail('one', 'ann'), mail('two', 'ann'), mail('one', 'ann', 'bob')]) store.keep(each);
  deepEqual([bodies(store, 'ann'), bodies(store, 'bob')], [['one', 'two'], ['one']]);
});
