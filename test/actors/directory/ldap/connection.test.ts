/** Answers that slapd does not give, from a scripted server on loopback. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { type TestContext, test } from 'node:test';
import { Attribute, BerReader, BerWriter, PagedResultsControl } from 'ldapts';
import { connect } from '../../../../actors/directory/ldap/connection.ts';
import { listDirectory } from '../../../../actors/directory/ldap/listing.ts';
import { type LdapConfig, ldapConfig } from '../../../../actors/directory/ldap/settings.ts';
import { type Clock, systemClock } from '../../../../runtime/base/clock.ts';

type Part = (writer: BerWriter) => void;

const operation =
  (tag: number, body: Part): Part =>
  (writer) => {
    writer.startSequence(tag);
    body(writer);
    writer.endSequence();
  };
const entry = (dn: string, values: Record<string, string[] | Buffer[]> = {}): Part =>
  operation(0x64, (writer) => {
    writer.writeString(dn);
    writer.startSequence();
    for (const [type, each] of Object.entries(values)) new Attribute({ type, values: each }).write(writer);
    writer.endSequence();
  });
const referral = (url: string): Part => operation(0x73, (writer) => writer.writeString(url));
const done =
  (cookie: string | null = '', code = 0, tag = 0x65): Part =>
  (writer) => {
    operation(tag, () => {
      writer.writeEnumeration(code);
      writer.writeStringArray(['', '']);
    })(writer);
    if (cookie === null) return;
    operation(0xa0, () => new PagedResultsControl({ value: { size: 0, cookie: Buffer.from(cookie) } }).write(writer))(
      writer,
    );
  };

/** Gives one answer to each request, and cuts the connection when none is left. */
async function scripted(t: TestContext, answers: Part[][], more: Record<string, string> = {}, clock = systemClock) {
  const server = createServer((socket) => {
    socket.on('error', () => {});
    socket.on('data', (request: Buffer) => {
      const reader = new BerReader(request);
      reader.readSequence();
      const id = reader.readInt() ?? 0;
      for (const part of answers.shift() ?? (socket.destroy(), [])) {
        const writer = new BerWriter();
        operation(0x30, () => [writer.writeInt(id), part(writer)])(writer);
        socket.write(writer.buffer);
      }
    });
  }).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const url = `ldap://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const settings: Record<string, string> = { 'ldap.url': url, 'ldap.baseDn': 'dc=x', ...more };
  const config = ldapConfig((key) => settings[key] ?? '') as LdapConfig;
  const connection = await connect(config, { clock });
  t.after(() => connection.close());
  return { connection, config, search: () => Array.fromAsync(connection.search({ base: 'dc=x', attributes: [] })) };
}

void test('an empty page is not the end, and the partitions of Active Directory are not referrals', async (t) => {
  const system = referral('ldap://ForestDnsZones.x/DC=ForestDnsZones,DC=x');
  const { search } = await scripted(t, [[entry('cn=a'), done('1')], [done('2')], [entry('cn=b'), system, done()]]);
  assert.deepEqual(
    (await search()).map(({ dn }) => dn),
    ['cn=a', 'cn=b'],
  );
});

void test('a search that ends early throws', async (t) => {
  const first = [entry('cn=a'), done('1')];
  const ranged = [entry('cn=g', { 'member;range=0-0': ['cn=a'] }), done()];
  const cases: [string, Part[][]][] = [
    ['ldapConnectionLost', [first]],
    ['ldapConnectionLost', [[done('', 0, 0x61)]]],
    ['ldapIncomplete', [first, [done(null)]]],
    ['ldapLimitExceeded', [first, [done('', 3)]]],
    ['ldapIncomplete', [ranged, [entry('cn=g'), done(null)]]],
  ];
  for (const [code, answers] of cases) await assert.rejects((await scripted(t, answers)).search(), { code });
});

void test('a silent server times out, and the connection is not used again', async (t) => {
  let wakeLast = (): void => {};
  const after: Clock['after'] = (_, wake) => ((wakeLast = wake), () => {});
  const { search } = await scripted(t, [[], [done()]], {}, Object.create(systemClock, { after: { value: after } }));
  const waiting = search();
  await new Promise<void>((resolve) => systemClock.soon(resolve));
  wakeLast();
  await assert.rejects(waiting, { code: 'ldapTimeout' });
  await assert.rejects(search(), { code: 'ldapTimeout' });
});

void test('a server that accepts connections but cannot search is tried last', async (t) => {
  const [busy, healthy] = [await scripted(t, [[done(null, 51)]]), await scripted(t, [])];
  await assert.rejects(busy.search(), { code: 'ldapServerFailed' });
  const urls = [busy.connection.url, healthy.connection.url];
  const next = await connect({ ...busy.config, urls }, { clock: systemClock });
  next.close();
  assert.equal(next.url, healthy.connection.url);
});

void test('a group has its ranged members, and those whose primary group it is', async (t) => {
  const sid = (rid: number): Buffer[] => [Buffer.from([1, 1, 0, 0, 0, 0, 0, 5, rid, 0, 0, 0])];
  const person = (id: string, primary: string): Part =>
    entry(`cn=${id}`, { id: [id], mail: [`${id}@x.test`], objectSid: sid(9), primaryGroupID: [primary] });
  const answers = [
    [person('a', '1'), person('b', '1'), person('c', '7'), person('d', '1'), done()],
    [entry('cn=g', { id: ['g'] }), done()],
    [entry('cn=g', { id: ['g'], objectSid: sid(7), member: [], 'member;range=0-0': ['CN=A'] }), done()],
    [entry('cn=g', { 'member;range=1-*': ['cn=b'] }), done(null)],
  ];
  const { connection, config } = await scripted(t, answers, {
    'ldap.preset': 'active-directory',
    'ldap.idAttribute': 'id',
  });
  const last = (await Array.fromAsync(listDirectory(connection, config))).at(-1);
  assert.deepEqual(last?.kind === 'group' && last.group.personIds, ['a', 'b', 'c']);
});

void test('a member who cannot be looked up does not fail the listing', async (t) => {
  const group = [entry('cn=g', { id: ['g'], mail: ['g@x.test'], member: ['cn=law'] }), done()];
  for (const filter of ['(objectClass=contact)', 'none']) {
    const { connection, config } = await scripted(t, [[done()], group, group, [done(null, 51)]], {
      'ldap.preset': 'active-directory',
      'ldap.idAttribute': 'id',
      'ldap.contactFilter': filter,
    });
    const [listed] = await Array.fromAsync(listDirectory(connection, config));
    assert.equal(listed?.kind, 'group');
    assert.deepEqual(listed.group.unreadNames, filter === 'none' ? undefined : ['cn=law']);
    assert.equal(listed.findings?.length, 1);
  }
});
