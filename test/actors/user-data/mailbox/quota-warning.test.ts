import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sampleMail } from '../../../support/mail-samples.ts';
import { MailboxBench } from '../../../support/mailbox-bench.ts';

const quotaBytes = 10_000_000;
const warn = (box: MailboxBench): boolean =>
  box.ask({ kind: 'warnOfQuota', message: sampleMail({ sizeBytes: 600 }) }).isStored;

void test('a mailbox takes one warning at 90%, and another only after use was below 80%', () => {
  const box = new MailboxBench({ quotaBytes });
  box.deliver({ sizeBytes: 8_900_000 });
  assert.deepEqual([box.announcements, warn(box)], [0, false]);
  box.deliver({ sizeBytes: 100_000 });
  assert.deepEqual([box.announcements, warn(box), warn(box)], [1, true, false]);
  box.deliver();
  for (const bytes of [11_000_000, quotaBytes]) box.ask({ kind: 'setQuota', quotaBytes: bytes });
  assert.deepEqual([box.announcements, warn(box)], [1, false]);
  for (const bytes of [12_000_000, quotaBytes]) box.ask({ kind: 'setQuota', quotaBytes: bytes });
  assert.deepEqual([box.announcements, warn(box)], [2, true]);
  assert.equal(box.uids().length, 5);
  assert.deepEqual(box.disagreements(), []);
});
