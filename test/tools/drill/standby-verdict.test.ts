// Tier: long
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compare, Ledger } from '../../../drill/harness/ledger.ts';
import { standbyFailures, type StandbyResult } from '../../../drill/regions/standby-verdict.ts';

const mail = { ...compare(new Ledger(), new Map()), otherFaults: [] };
const passing: StandbyResult = {
  mail,
  latency: { farMs: 10, nearMs: 10 },
  healthyLagMs: 2_500,
  serviceMs: 4_000,
  cutMs: 13_000,
  destroyedMs: 15_000,
  statusPointMs: 10_000,
  recoveryPointMs: 11_000,
  lostAcceptedMs: [13_100, 14_000],
};
const failures = (changes: Partial<StandbyResult>): string => standbyFailures({ ...passing, ...changes }).join('; ');

void test('the standby drill fails if a message from before a reported recovery point is lost', () => {
  assert.equal(failures({}), '');
  assert.equal(failures({ lostAcceptedMs: [10_500] }), 'lost messages from before the recovery point of promote: 1');
  assert.match(failures({ lostAcceptedMs: [9_000] }), /of the status: 1; .* of promote: 1/);
  assert.match(failures({ recoveryPointMs: null }), /no recovery point/);
  assert.match(failures({ mail: { ...mail, doubled: 1 } }), /"doubled":1/);
});

void test('the standby drill fails if the stall lost nothing, because it then proves nothing', () => {
  assert.match(failures({ lostAcceptedMs: [] }), /not tested/);
});
