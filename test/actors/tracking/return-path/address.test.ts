import assert from 'node:assert/strict';
import { test } from 'node:test';
import { signReturnPath, verifyReturnPath } from '../../../../actors/tracking/return-path/address.ts';
import { dayMs } from '../../../../runtime/base/durations.ts';

const nowMs = Date.UTC(2026, 10, 3, 12);
const ref = { mailId: '01k9zq2v7h3m5n8p4r6s1t0w2x', index: 998 };
const signed = (sender: string): string => signReturnPath(sender, ref, 'secret', nowMs)!;

void test('a signed return path has at most 64 characters, and names its sender if there is room', () => {
  const senders = [
    ['ann@example.org', true],
    ['ann+shop@example.org', true],
    [`${'a'.repeat(18)}@example.org`, true],
    [`${'a'.repeat(19)}@example.org`, false],
    ['"ann lee"@example.org', false],
    ['zoë@example.org', false],
  ] as const;
  for (const [sender, isNamed] of senders) {
    const address = signed(sender);
    assert.match(address, /^[!-~]{1,64}@example\.org$/);
    assert.deepEqual(verifyReturnPath(address, ['new', 'secret'], nowMs), {
      ...ref,
      original: isNamed ? sender : null,
    });
  }
  assert.equal(signReturnPath(`a@${'d.'.repeat(110)}org`, ref, 'secret', nowMs), null);
});

void test('a return path verifies in any case, but not with any character changed or another secret', () => {
  const address = signed('ann@example.org');
  assert.equal(verifyReturnPath(address.toUpperCase(), ['secret'], nowMs)?.mailId, ref.mailId);
  for (let at = 0; at < address.length; at++) {
    const changed = `${address.slice(0, at)}${address[at] === '1' ? '2' : '1'}${address.slice(at + 1)}`;
    assert.equal(verifyReturnPath(changed, ['secret'], nowMs), null, changed);
  }
  assert.equal(verifyReturnPath(address.slice('ann+'.length), ['secret'], nowMs), null);
  assert.equal(verifyReturnPath(address, ['other'], nowMs), null);
  assert.equal(verifyReturnPath(address, [], nowMs), null);
});

void test('a return path is valid for 30 days, and on a node whose clock is behind', () => {
  const isValidAfter = (days: number) =>
    verifyReturnPath(signed('a@example.org'), ['secret'], nowMs + days * dayMs) !== null;
  assert.deepEqual([-2, -1, 0, 30, 31, 400].map(isValidAfter), [false, true, true, true, false, false]);
});
