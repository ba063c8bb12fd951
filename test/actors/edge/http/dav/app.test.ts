/** Sign-in, limits and failures of CalDAV and CardDAV. */
// Tier: heavy
import assert from 'node:assert/strict';
import { request } from 'node:http';
import { after, before, type TestContext, test } from 'node:test';
import { accounts } from '../../../../../actors/directory/account/protocol.ts';
import { davLimits } from '../../../../../actors/edge/dav/request.ts';
import { documentOf } from '../../../../../actors/edge/dav/xml.ts';
import { pacing } from '../../../../../actors/edge/http/dav/app.ts';
import type { Clock } from '../../../../../runtime/base/clock.ts';
import { tryLater } from '../../../../../runtime/base/errors.ts';
import { AuthClient } from '../../../../support/auth-client.ts';
import {
  type DavWorld,
  davClient,
  davWorld,
  freeBusyRequest,
  numbered,
  prop,
  sampleEvent,
  storeDirectly,
} from '../../dav/support.ts';
import { basic, password } from '../v1/api-world.ts';

let world: DavWorld;
before(async () => void (world = await davWorld()));
after(() => world.stop());

const statusWith = async (headers: Record<string, string>): Promise<number> =>
  (await davClient(world.base, headers).send('PROPFIND', '/dav/')).status;
const noLeader = (): Promise<never> => Promise.reject(tryLater('noLeader', 'Shard 7 on node n2 has no leader.'));

function beforeQueries(t: TestContext, step: (ref: any, question: any) => unknown): void {
  const query = world.core.query.bind(world.core);
  t.mock.method(world.core, 'query', async (ref: any, question: any, options: any) => {
    await step(ref, question);
    return await query(ref, question, options);
  });
}

void test('a token for mail opens no calendar, and one for calendars no mail', async () => {
  const { address } = await world.addDavUser();
  for (const [scope, status] of Object.entries({ mail: 403, api: 403, submit: 403, all: 207, dav: 207 })) {
    const { token } = await world.admin.json(['token', 'create', address, '--scope', scope]);
    for (const authorization of [`Bearer ${token}`, basic(address, token)])
      assert.equal(await statusWith({ authorization }), status, scope);
    if (scope === 'dav') assert.equal(await world.statusWith({ authorization: `Bearer ${token}` }), 403);
  }
});

void test('with a second factor, only an app password that is not limited to mail signs in, until it is revoked', async () => {
  const { address, auth, facts, options } = await world.addDavUser();
  const phone = await world.admin.json(['app-password', 'create', address, 'phone']);
  const scanner = await world.admin.json(['app-password', 'create', address, 'scanner', '--mail-only']);
  assert.equal(await statusWith(auth), 207);
  await world.core.ask(accounts.ref(facts.accountId), { kind: 'setAppPasswordsOnly', isOn: true }, options);

  assert.equal(await statusWith(auth), 401);
  assert.equal(await statusWith({ authorization: basic(address, scanner.password) }), 403);
  assert.equal(await statusWith({ authorization: basic(address, phone.password) }), 207);
  await world.admin.json(['app-password', 'revoke', address, phone.id]);
  assert.equal(await statusWith({ authorization: basic(address, phone.password) }), 401);
});

void test('it needs TLS from other hosts, and shares its lock-out with JMAP', async () => {
  const { address, auth } = await world.addDavUser();
  const client = { 'x-forwarded-for': '192.0.2.9', 'x-forwarded-proto': 'https' };
  assert.equal(await statusWith({ ...auth, ...client, 'x-forwarded-proto': 'http' }), 403);
  for (const guess of numbered(20))
    await statusWith({ authorization: basic(address, `rp_a_b_${guess.padStart(32, '0')}`), ...client });
  assert.deepEqual(
    [await statusWith({ ...auth, ...client }), await world.statusWith({ ...auth, ...client })],
    [429, 429],
  );
});

void test('neither the session cookie nor a form is accepted', async () => {
  const { address, send, calendars } = await world.addDavUser();
  const browser = new AuthClient(world.base, 'account');
  await browser.ok('password', { name: address, password });
  assert.equal(await statusWith({ cookie: `ringpost-account=${browser.cookies.get('ringpost-account')}` }), 401);

  for (const type of ['text/plain', 'text/calendar;, text/plain'])
    assert.equal(
      (await send('POST', `${calendars}outbox/`, freeBusyRequest(address, address), { 'content-type': type })).status,
      415,
    );
});

void test('while it is turned off, discovery finds nothing and clients keep their copies', async (t) => {
  const { send, calendar } = await world.addDavUser();
  await world.set({ 'dav.enabled': 'false' });
  t.after(() => world.set({ 'dav.enabled': 'true' }));
  for (const path of ['/.well-known/caldav', '/dav/', '/']) assert.equal((await send('PROPFIND', path)).status, 404);
  assert.equal((await send('PROPFIND', calendar)).status, 503);
});

void test('a failover is 503 for reads and writes', async (t) => {
  const { send, calendar, put } = await world.addDavUser();
  const etag = await put(`${calendar}a`, sampleEvent('a'));
  t.mock.method(world.core, 'ask', noLeader);
  beforeQueries(t, (_, { kind }) => kind === 'list' && noLeader());

  for (const { status, headers, text } of [
    await send('PUT', `${calendar}a`, sampleEvent('a', 'SUMMARY:New'), { 'if-match': etag }),
    await send('DELETE', `${calendar}a`),
    await send('PROPFIND', calendar),
  ])
    assert.deepEqual([status, headers.get('retry-after'), text.includes('n2')], [503, '5', false]);
});

void test('a long listing is streamed, and breaks off visibly if a later page fails', async (t) => {
  const user = await world.addDavUser();
  await storeDirectly(user, numbered(600));
  const { rows, headers } = await user.send('PROPFIND', user.calendar);
  assert.deepEqual([new Set(rows.map(({ url }) => url)).size, headers.get('transfer-encoding')], [601, 'chunked']);

  // Clients that leave must free their slots.
  const body = documentOf('d:propfind', prop(...numbered(200).map((n) => `d:${'x'.repeat(200)}${n}`)));
  for (const _ of numbered(davLimits.running + 1))
    await (await fetch(world.base + user.calendar, { method: 'PROPFIND', headers: user.auth, body })).body!.cancel();

  beforeQueries(t, (_, question) => question.kind === 'list' && question.after !== null && noLeader());
  await assert.rejects(user.send('PROPFIND', user.calendar), TypeError);
});

void test('a body that is too large or does not end is refused before its end', async () => {
  const { auth, calendar } = await world.addDavUser();
  const statusOfUnfinished = (method: string, headers: Record<string, string>, bytes: number) =>
    new Promise((resolve, reject) => {
      const sent = request(`${world.base}${calendar}a`, { method, headers, agent: false }, ({ statusCode }) => {
        resolve(statusCode);
        sent.destroy();
      });
      sent.on('error', reject).write(Buffer.alloc(bytes, ' '));
    });

  for (const method of ['PUT', 'REPORT', 'PROPPATCH'])
    assert.equal(await statusOfUnfinished(method, { ...auth, 'content-length': '9000000' }, 1), 413);
  assert.equal(await statusOfUnfinished('PROPFIND', auth, davLimits.smallXmlBytes + 1), 413);
  assert.equal(await statusOfUnfinished('PUT', {}, 1), 401);
});

void test('the requests of one user wait for each other, and not for those of others', async (t) => {
  const busy = await world.addDavUser();
  const other = await world.addDavUser();
  await statusWith(busy.auth);
  const gate = Promise.withResolvers<void>();
  let running = 0;
  beforeQueries(t, ({ key }, { kind }) => key === busy.facts.mailboxId && kind === 'home' && ++running && gate.promise);

  const replies = numbered(davLimits.running + davLimits.waiting + 1).map(() => busy.send('GET', busy.calendar));
  assert.equal((await Promise.race(replies)).status, 503);
  await other.put(`${other.calendar}a`, sampleEvent('a'));
  assert.equal(running, davLimits.running);

  gate.resolve();
  assert.equal((await Promise.all(replies)).filter(({ status }) => status !== 200).length, 1);
});

void test('work yields after its turn, rests after a slow step, and ends at the deadline', async () => {
  let nowMs = 0;
  const waits: number[] = [];
  const clock: Clock = {
    nowMs: () => nowMs,
    monotonicMs: () => nowMs,
    soon: (wake) => void clock.after(0, wake),
    after(delayMs, wake) {
      waits.push(delayMs);
      queueMicrotask(wake);
      return () => {};
    },
  };
  const { compute, pause } = pacing(clock, 'ann', () => false);
  for (const stepMs of [4, 4, 4, 100]) await compute(() => (nowMs += stepMs));
  assert.deepEqual(waits, [0, 700, 0]);

  nowMs += davLimits.requestMs;
  await assert.rejects(pause(), { code: 'deadlinePassed' });
});
