import assert from 'node:assert/strict';
import { test } from 'node:test';
import { localDomain } from '../../../../actors/directory/local-domain/local-domain.ts';
import { ActorBench } from '../../../support/actor-bench.ts';

const dayMs = 24 * 3_600_000;

void test('confirmations expire after 90 days, later writes delete them, and none is stored without a relay host', () => {
  const domain = new ActorBench(localDomain, { key: 'example.org' });
  domain.ask({ kind: 'create', policy: { relay: { to: 'old.example:25', verify: 'callout', newAccounts: 'local' } } });
  const confirm = (local: string): unknown => domain.ask({ kind: 'noteVerified', local, exists: true });
  const isKnown = (local: string): boolean =>
    domain.query({ kind: 'relayRecipient', listedAs: [], verifiedAs: local }).verifiedAgoMs !== null;
  for (let i = 0; i < 20; i++) confirm(`user${i}`);
  domain.advance(89 * dayMs);
  assert.equal(isKnown('user0'), true);
  domain.advance(2 * dayMs);
  assert.equal(isKnown('user0'), false);
  for (let i = 0; i < 6; i++) confirm('ann');
  assert.deepEqual([domain.query({ kind: 'relayCounts' }).verified, domain.rows('v').length], [1, 1]);
  domain.ask({ kind: 'setPolicy', policy: { relay: null } });
  confirm('bob');
  assert.equal(isKnown('bob'), false);
});
