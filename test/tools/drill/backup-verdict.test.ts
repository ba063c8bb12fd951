// Tier: long
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { judgeRestore, type Listing } from '../../../drill/backup/verdict.ts';

type Copy = readonly [uid: number, messageId: string, ...flags: string[]];

function listing(ann: readonly Copy[], bob: readonly Copy[]): Listing {
  const mails = (copies: readonly Copy[]) => copies.map(([uid, messageId, ...flags]) => ({ uid, messageId, flags }));
  return new Map([
    ['ann', mails(ann)],
    ['bob', mails(bob)],
  ]);
}

const early: Copy = [1, 'early', '\\Seen'];
const evidence = {
  owed: [{ number: 1, messageId: '<early>', mailboxOf: new Map([['ann', 'ann']]) }],
  before: listing([early], []),
  original: listing([early, [2, 'late']], [[1, 'late']]),
};

const cases: readonly (readonly [string, Listing, readonly number[]])[] = [
  ['passes without the messages that came after the backup began', listing([early], []), [0, 0, 0, 0]],
  [
    'passes a delivery that the restored cluster finished',
    listing([early, [2, 'late']], [[900, 'late']]),
    [0, 0, 0, 0],
  ],
  ['finds a lost message', listing([], []), [1, 0, 0, 0]],
  ['finds a duplicate', listing([early, [2, 'late'], [900, 'late']], [[1, 'late']]), [0, 1, 0, 0]],
  ['finds lost flags', listing([[1, 'early']], []), [0, 0, 1, 0]],
  ['finds a changed UID', listing([[900, 'early', '\\Seen']], []), [0, 0, 1, 0]],
  ['finds a message that only one recipient has', listing([early, [2, 'late']], []), [0, 0, 0, 1]],
];

for (const [title, restored, expected] of cases) {
  void test(`the backup drill ${title}`, () => {
    const { lost, duplicated, changed, torn, faults } = judgeRestore({ ...evidence, restored });
    assert.deepEqual([lost, duplicated, changed, torn], expected);
    assert.equal(faults.length, lost + duplicated + changed + torn);
  });
}
