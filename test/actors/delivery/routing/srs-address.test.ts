import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseSender } from '../../../../actors/mail/address.ts';
import { srsForward, srsReverse, validDays } from '../../../../actors/delivery/routing/srs-address.ts';

const nowMs = Date.UTC(2026, 11, 26, 12);
const dayMs = 24 * 3_600_000;
const forward = (sender: string, domain = 'example.org') => srsForward(sender, domain, 'secret', nowMs);
const reverse = (address: string, days = 0) => srsReverse(address, ['newer', 'secret'], nowMs + days * dayMs);

void test('a rewritten sender is a valid address that leads back to the original', () => {
  for (const sender of ['Ann@origin.example', 'a=b+c@origin.example', '"a b@c"@origin.example', 'zoë@origin.example']) {
    assert.equal(parseSender(forward(sender)).domain, 'example.org');
    assert.equal(reverse(forward(sender)), sender);
  }
  assert.equal(reverse(forward('Ann@origin.example').toLowerCase()), 'ann@origin.example');
});

void test('further forwarders point at the first one, and the address does not grow', () => {
  const first = forward('ann@origin.example', 'first.example');
  const [second, third] = [forward(first, 'two.example'), forward(forward(first, 'two.example'), 'six.example')];
  assert.match(third, /^SRS1=.{8}=first\.example==/);
  assert.deepEqual([reverse(second), reverse(third), third.length], [first, first, second.length]);
});

void test('a changed, unsigned or expired address leads nowhere', () => {
  const address = forward('ann@origin.example');
  const second = forward(address);
  for (const changed of [
    address.replace('=ann@', '=bob@'),
    address.replace('origin', 'victim'),
    address.replace(/^(SRS0=.{4}).{4}/, '$1'),
    second.replace('=example.org=', '=victim.example='),
    srsForward('ann@origin.example', 'example.org', 'guess', nowMs),
    'SRS0=@example.org',
  ]) {
    assert.equal(reverse(changed), null, changed);
  }
  assert.equal(srsReverse(address, [], nowMs), null);
  const isValid = [-2, -1, validDays, validDays + 1].map((days) => reverse(address, days) !== null);
  assert.deepEqual(isValid, [false, true, true, false]);
});

void test('a signature does not hold for another division of the same text', () => {
  assert.equal(reverse(forward('mann@victim.co').replace('victim.co=mann', 'victim.com=ann')), null);
  const [, hash = '', day = ''] = forward('ann-x@victim.example').split('=');
  assert.equal(reverse(`SRS1=${hash}=${day}victim.exampleann=-x@example.org`), null);
});
