/** No lock or limit outlasts its regular time after a clock was ahead. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loginFailuresKind } from '../../../actors/directory/login-failures/login-failures.ts';
import { sendLimit } from '../../../actors/directory/send-limit/send-limit.ts';
import { signInKind } from '../../../actors/directory/sign-in/sign-in.ts';
import { totpCode } from '../../../actors/directory/sign-in/totp.ts';
import { dayMs, hourMs, minuteMs } from '../../../runtime/base/durations.ts';
import { ActorBench } from '../../support/actor-bench.ts';

const yearMs = 365 * dayMs;

void test('failed logins count for one more window', () => {
  const bench = new ActorBench(loginFailuresKind);
  bench.jump(yearMs);
  bench.ask({ kind: 'failed', client: 'a', windowMs: 15 * minuteMs });
  bench.jump(-yearMs);
  assert.deepEqual(bench.query({ kind: 'facts', client: 'a' }).all, { count: 1, leftMs: 15 * minuteMs });
});

void test('sent mail counts for one more period', () => {
  const bench = new ActorBench(sendLimit);
  bench.jump(yearMs);
  bench.ask({ kind: 'charge', recipients: 10, fingerprint: null, limits: { hour: 10, day: 20 } });
  bench.jump(-yearMs);
  bench.advance(2 * hourMs);
  assert.deepEqual(bench.query({ kind: 'usage' }), { hour: 0, day: 10 });
});

void test('a locked second factor works again, and sessions and links from the future end', () => {
  const bench = new ActorBench(signInKind);
  const key = 'ab'.repeat(20);
  const code = () => totpCode(key, Math.floor(bench.nowMs / 30_000));
  const open = (secretHash: string) => {
    const session = { secretHash, stamp: '', clientAddress: '', userAgent: '', idleMs: hourMs, lifetimeMs: dayMs };
    bench.ask({ kind: 'open', session, method: 'password', isMultiFactor: false });
  };
  bench.jump(yearMs);
  open('a');
  bench.ask({ kind: 'beginTotp', secretHash: 'a', key });
  bench.ask({ kind: 'confirmTotp', secretHash: 'a', nextSecretHash: 'b', recoveryHashes: [], code: code() });
  bench.ask({ kind: 'addLink', linkHash: 'l', stamp: '', lifetimeMs: hourMs });
  open('c');
  for (let i = 0; i < 5; i++) bench.ask({ kind: 'proveTotp', secretHash: 'c', nextSecretHash: 'd', code: 'wrong' });
  bench.jump(-yearMs);
  assert.deepEqual([...bench.rows('s'), ...bench.rows('l')], []);
  bench.advance(minuteMs);
  open('e');
  bench.ask({ kind: 'proveTotp', secretHash: 'e', nextSecretHash: 'f', code: code() });
  assert.deepEqual(
    bench.rows<{ stage: string }>('s').map(({ value }) => value.stage),
    ['complete'],
  );
});
