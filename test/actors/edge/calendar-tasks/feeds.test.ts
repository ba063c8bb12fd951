/** Subscribed calendars, from the method to the stored events. All servers are this test's own, on loopback. */
// Tier: heavy
// Alone: `timed-world.ts` stops its world after the first file that imports it.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders, type RequestListener, type Server } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { after, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { feedLimits } from '../../../../actors/user-data/collections/protocol.ts';
import { dayMs, minuteMs } from '../../../../runtime/base/durations.ts';
import { alarm, hour, type Lines, people } from '../../delivery/scheduling/meetings.ts';
import { put } from '../../user-data/collections/collections-bench.ts';
import { identity, run, timedUser } from './timed-world.ts';

interface Reply {
  readonly status?: number;
  readonly headers?: Record<string, string>;
  readonly body?: string | Buffer;
}

/** The last one repeats. */
let replies: Reply[] = [];
const requests: IncomingHttpHeaders[] = [];
const serve: RequestListener = (request, response) => {
  const { status = 200, headers, body } = replies.length > 1 ? replies.shift()! : replies[0]!;
  requests.push(request.headers);
  response.writeHead(status, headers).end(body);
};

async function portOf(server: Server, host: string): Promise<number> {
  await once(server.listen(0, host), 'listening');
  after(() => server.close().closeAllConnections());
  return (server.address() as AddressInfo).port;
}

const plain = `http://outside.test:${await portOf(createServer(serve), '127.0.0.1')}/secret`;
const secure = `webcal://outside.test:${await portOf(createSecureServer({ cert: identity.certificate, key: identity.key }, serve), '127.0.0.1')}/secret`;
const insidePort = await portOf(createServer(serve), '127.0.0.2');
await run('set dav.subscriptionNetworks 127.0.0.1');

const fileOf = (...events: Lines[]): string =>
  [
    'BEGIN:VCALENDAR',
    'X-WR-CALNAME:Club',
    ...events.flatMap((each) => ['BEGIN:VEVENT', ...each.flat(), 'END:VEVENT']),
    'END:VCALENDAR',
  ].join('\r\n');
const match = ['UID:match', hour('02T10'), 'SUMMARY:Match'];
const redirect = (location: string): Reply => ({ status: 302, headers: { location } });

async function subscriber(url: string) {
  const user = await timedUser();
  const { id } = await user.call('Collection/subscribe', { url });
  const collection = { type: 'calendar', name: id } as const;
  return {
    ...user,
    collection,
    text: (): string =>
      user.bench
        .list(collection)
        .map(({ text }) => text)
        .join(''),
    /** Waits for the next refresh, and returns the calendar. */
    async refreshed(...given: Reply[]): Promise<any> {
      replies = given;
      requests.length = 0;
      for (let ms = 0; ms < dayMs && user.bench.query({ kind: 'tasks' }).length === 0; ms += 15 * minuteMs)
        user.bench.advance(15 * minuteMs);
      await user.work();
      return (await user.call('Collection/get', { type: 'calendar' })).list.find((each: any) => each.id === id);
    },
  };
}

void test('a subscribed calendar follows its source, and an unchanged one writes nothing', async () => {
  const user = await subscriber(secure);
  const version = (year: number) =>
    fileOf([...match, `DTSTAMP:${year}0101T000000Z`], [hour('03T10'), 'SUMMARY:No UID']);
  const first = await user.refreshed(redirect('/moved'), {
    headers: { etag: '"1"', 'content-encoding': 'gzip' },
    body: gzipSync(version(2098)),
  });
  assert.partialDeepStrictEqual(first, { title: 'Club', mayWrite: false, itemCount: 2, feed: { error: null } });
  assert.equal((await user.call('Collection/subscribe', { url: secure })).id, first.id);

  assert.partialDeepStrictEqual(await user.refreshed({ status: 304 }), { state: first.state, feed: { error: null } });
  assert.equal(requests[0]!['if-none-match'], '"1"');
  assert.equal((await user.refreshed({ body: version(2099) })).state, first.state);

  const last = await user.refreshed({ body: fileOf([...match, 'LOCATION:Away'], ['UID:bad', 'DTSTART:soon']) });
  assert.partialDeepStrictEqual(last, { itemCount: 1, feed: { error: 'Malformed events were left out: 1.' } });
  await user.refreshed({ body: fileOf(['UID:match', 'DTSTART:soon'], [hour('03T10')]) });
  assert.match(user.text(), /Away/);
  assert.partialDeepStrictEqual(user.bench.query({ kind: 'usage' }), { usedBytes: 0, deleted: 0, replaced: 0 });

  user.bench.ask({ kind: 'removeCollection', viewer: 'owner', collection: user.collection });
  await user.refreshed({});
  assert.deepEqual(
    [requests, user.bench.rows('kept'), user.bench.rows('feed'), user.bench.advance(dayMs)],
    [[], [], [], 0],
  );
});

void test('its events are read-only, and take no part in scheduling or reminders', async () => {
  const { bench, collection, ...user } = await subscriber(plain);
  await user.refreshed({ body: fileOf([...match, people(user.address, 'bob@example.org'), alarm(5)]) });
  assert.match(user.text(), /Match/);
  assert.doesNotMatch(user.text(), /VALARM|mailto/);
  assert.deepEqual(bench.query({ kind: 'byUid', viewer: 'owner', type: 'calendar', uid: 'match' }), []);

  assert.throws(() => bench.write(put(collection, 'own')), { code: 'notPermitted' });
  assert.throws(() => bench.ask({ kind: 'grant', viewer: 'owner', collection, grantee: 'colleagues', right: 'read' }), {
    code: 'notPermitted',
  });
  assert.doesNotMatch(
    JSON.stringify(bench.query({ kind: 'home', viewer: { grantees: ['colleagues'], atLeast: 'read' } })),
    /secret/,
  );
});

void test('a failed fetch keeps the events and shows its cause', async () => {
  const user = await subscriber(plain);
  const { state } = await user.refreshed({ body: fileOf(match) });
  const large = Buffer.alloc(11 * 1024 * 1024);
  const failures: [Reply, RegExp][] = [
    [{ status: 500 }, /status 500/],
    [{ body: '<html>Sign in</html>' }, /complete calendar/],
    [{ body: fileOf([hour('03T10')]).replace('END:VCALENDAR', '') }, /complete calendar/],
    [{ body: fileOf(['DTSTART:soon']) }, /no readable events/],
    [{ body: large }, /larger than 10 MiB/],
    [{ body: gzipSync(large), headers: { 'content-encoding': 'gzip' } }, /larger than 10 MiB/],
    [redirect('/again'), /more than 5 times/],
    [redirect(plain.replace('http', 'ftp')), /invalid address/],
    [redirect(`http://inside.test:${insidePort}/`), /no public address/],
    [redirect(`http://127.0.0.2:${insidePort}/`), /no public address/],
  ];
  for (const [reply, cause] of failures) {
    const calendar = await user.refreshed(reply);
    assert.match(calendar.feed.error, cause);
    assert.equal(calendar.state, state);
    assert.ok(requests.every(({ host }) => host!.startsWith('outside.test')));
  }
  assert.equal((await user.refreshed({ body: fileOf(match) })).feed.error, null);
});

void test('a calendar that becomes empty loses its last event, and shows no error', async () => {
  const user = await subscriber(plain);
  await user.refreshed({ body: fileOf(match) });
  assert.equal((await user.refreshed({ body: fileOf() })).feed.error, null);
  assert.equal(user.text(), '');
});

void test('a password goes only to its own server, and a redirect keeps the encryption', async () => {
  const user = await subscriber(plain.replace('//', '//ann:word@'));
  const { feed } = await user.refreshed(redirect(secure), redirect(plain));
  assert.deepEqual(
    requests.map(({ authorization }) => authorization),
    [`Basic ${btoa('ann:word')}`, undefined],
  );
  assert.match(feed.error, /unencrypted/);
  assert.equal(feed.url, plain);
});

void test('subscriptions and refreshes are limited', async () => {
  const user = await subscriber(plain);
  replies = [{ body: fileOf(match) }];
  requests.length = 0;
  for (let count = 0; count < 10; count++) {
    await user.call('Collection/refresh', { id: user.collection.name });
    user.bench.advance(10_000);
    await user.work();
  }
  assert.equal(requests.length, 2);

  assert.equal(await user.error('Collection/subscribe', { url: 'holidays' }), 'feedFailed');
  for (let count = 1; count < feedLimits.perAccount; count++)
    await user.call('Collection/subscribe', { url: plain + count });
  assert.equal(await user.error('Collection/subscribe', { url: secure }), 'collectionLimit');
});

void test('no request is made for a disabled account, while subscriptions are off, or by default to a private address', async () => {
  const user = await subscriber(plain);
  const steps = [
    [`account disable ${user.address}`],
    [`account enable ${user.address}`, 'set dav.subscriptions false'],
    ['set dav.subscriptions true', 'set dav.subscriptionNetworks none'],
  ];
  for (const commands of steps) {
    for (const command of commands) await run(command);
    await user.refreshed({ body: fileOf(match) });
    assert.deepEqual(requests, [], commands.join());
  }
});
