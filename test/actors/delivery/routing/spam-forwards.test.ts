import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Assessment, nothingAssessed } from '../../../../actors/inbound/inspect/assessment.ts';
import { withoutSpamForwards } from '../../../../actors/delivery/routing/spam-forwards.ts';

const outside = { address: 'x@far.example', normalised: 'x@far.example', domain: 'far.example' };
const spam: Assessment = { ...nothingAssessed, junk: 'score' };

/** Returns the refusal, or the mailboxes and the number of remote addresses. */
function outcome(given: Assessment, destinations: object) {
  const asked = { given: 'a@example.org', normalised: 'a@example.org', notify: null, orcpt: null };
  const routed = [{ ...asked, mailboxIds: [], remote: [outside], ...destinations }];
  const { assessment, recipients } = withoutSpamForwards(given, routed);
  return assessment.objection?.kind ?? [recipients[0]?.mailboxIds, recipients[0]?.remote.length];
}

void test('spam stays in the local mailboxes, also that of an account that keeps no copy', () => {
  assert.deepEqual(outcome(spam, { mailboxIds: ['m'] }), [['m'], 0]);
  assert.deepEqual(outcome(spam, { bypassedMailboxIds: ['m'] }), [['m'], 0]);
});

void test('spam for a recipient with only outside targets is refused instead of being lost', () => {
  assert.equal(outcome(spam, {}), 'refuse');
});

void test('other mail, wanted mail and mail for a relay host is passed on', () => {
  assert.deepEqual(outcome(nothingAssessed, {}), [[], 1]);
  assert.deepEqual(outcome({ ...spam, wantedBy: ['m'] }, { bypassedMailboxIds: ['m'] }), [[], 1]);
  assert.deepEqual(outcome(spam, { remote: [{ ...outside, isRelayed: true }] }), [[], 1]);
});
