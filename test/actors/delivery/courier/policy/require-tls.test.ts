/** REQUIRETLS and TLS-Required in the courier. test/peers/tls-policy.network.test.ts has the cases with DNSSEC. */
// Tier: heavy
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import type { Job } from '../../../../../actors/delivery/delivery-domain/protocol.ts';
import type { StsPolicy } from '../../../../../actors/delivery/sts-cache/protocol.ts';
import type { TlsRequest } from '../../../../../actors/mail/tls-request.ts';
import { issue } from '../../../../support/certificate-authority.ts';
import type { Remote, RemoteOptions, RemoteScript } from '../../../../support/courier-remote.ts';
import { courierWorld } from '../../../../support/courier-world.ts';
import { LoopClock } from '../../../../support/fake-clock.ts';
import { until } from '../../../../support/smtp-until.ts';

const extensions = ['PIPELINING', 'REQUIRETLS', 'AUTH PLAIN'];
const stsRecord = 'TXT _mta-sts.there.example';
const [plainMail, flaggedMail] = ['MAIL FROM:<ann@here.example>', 'MAIL FROM:<ann@here.example> REQUIRETLS'];
const mailLines = ({ lines }: Remote): string[] => lines.filter((line) => line.startsWith('MAIL'));

/** In testing mode the policy authenticates the MX hosts, but only REQUIRETLS keeps a message from a bad one. */
async function tlsWorld(t: TestContext, policy: Partial<StsPolicy> | null = {}, isLoopback = false) {
  const ca = await issue('test CA', { isCa: true });
  const usual = getCACertificates('default');
  setDefaultCACertificates([ca.certificate]);
  t.after(() => setDefaultCACertificates(usual));
  const clock = new LoopClock();
  const world = await courierWorld(t, {
    clock,
    isLoopback: () => isLoopback,
    fetchStsPolicy: async () =>
      policy === null
        ? { type: 'sts-policy-fetch-error', reason: 'timed out' }
        : { mode: 'testing', mx: ['*.there.example'], maxAgeSeconds: 86_400, ...policy },
  });
  world.dns.zone.set(stsRecord, ['v=STSv1; id=1']);
  const certificate = await issue('*.there.example', { by: ca });
  const servers = {
    good: { extensions, certificate },
    cleartext: { extensions },
    selfSigned: { extensions, certificate: await issue('*.there.example') },
    otherName: { extensions, certificate: await issue('other.example', { by: ca }) },
    noExtension: { extensions: ['AUTH PLAIN'], certificate },
  } satisfies Record<string, RemoteOptions>;
  let preference = 0;
  const queue = (tlsRequest: TlsRequest | null, reversePath = 'ann@here.example'): Job =>
    world.core.mail('there.example', {
      to: 'bob@there.example',
      envelope: {
        reversePath,
        submitter: 'ann',
        tenant: null,
        stream: null,
        tags: [],
        ...(tlsRequest && { tlsRequest }),
      },
    });
  const outcomeOf = async (job: Job): Promise<string> => {
    await until(() => {
      clock.advance(10);
      return world.core.attemptOf(job) !== undefined;
    });
    const { outcome, enhanced } = world.core.resultOf(job)!;
    return outcome === 'delivered' ? outcome : `${outcome} ${enhanced}`;
  };
  return {
    ...world,
    queue,
    outcomeOf,
    firstHost: `mx2.there.example:${world.port}`,
    send: (tlsRequest: TlsRequest, reversePath?: string) => outcomeOf(queue(tlsRequest, reversePath)),
    mx: (kind: keyof typeof servers, script: RemoteScript = {}) =>
      world.remote('there.example', script, { ...servers[kind], preference: ++preference }),
  };
}

for (const [kind, expected] of [
  ['good', 'delivered'],
  ['cleartext', 'failed 5.7.10'],
  ['selfSigned', 'failed 5.7.10'],
  ['otherName', 'failed 5.7.10'],
  ['noExtension', 'failed 5.7.30'],
] as const) {
  void test(`REQUIRETLS to a ${kind} MX host, relay, route or relay host: ${expected}`, async (t) => {
    const world = await tlsWorld(t);
    const server = await world.mx(kind);
    assert.equal(await world.send('required'), expected);
    for (const key of ['relay', 'routes.there.example']) {
      world.core.set(key, world.firstHost);
      assert.equal(await world.send('required'), expected, key);
    }
    world.core.relayHosts.set('there.example', world.firstHost);
    assert.equal(await world.send('required'), expected);
    assert.deepEqual(mailLines(server), kind === 'good' ? Array(4).fill(flaggedMail) : []);
  });
}

void test('REQUIRETLS passes over unqualified hosts, also after a deferral, and never retries in cleartext', async (t) => {
  const world = await tlsWorld(t);
  const skipped = [await world.mx('noExtension'), await world.mx('good', { TLS: 'DROP' })];
  await world.mx('good', { RCPT: '451 4.3.0 later' });
  skipped.push(await world.mx('cleartext'));
  const last = await world.mx('good');
  assert.equal(await world.send('required'), 'delivered');
  assert.deepEqual([skipped.flatMap(mailLines), mailLines(last)], [[], [flaggedMail]]);
});

void test('REQUIRETLS waits for a host that is down, with a status that does not pause the domain', async (t) => {
  const world = await tlsWorld(t);
  await world.mx('noExtension');
  await world.mx('good', { CONNECT: 'DROP' });
  assert.equal(await world.send('required'), 'deferred 4.7.30');
});

for (const [what, policy, record, expected] of [
  ['no policy', {}, ['other'], 'failed 5.7.10'],
  ['a withdrawn policy', { mode: 'none' }, null, 'failed 5.7.10'],
  ['a policy for other hosts', { mx: ['other.example'] }, null, 'failed 5.7.10'],
  ['a DNS failure', {}, 'SERVFAIL', 'deferred 4.7.10'],
  ['a failed fetch', null, null, 'deferred 4.7.10'],
] as const) {
  void test(`REQUIRETLS does not trust an unsigned MX record with ${what}`, async (t) => {
    const world = await tlsWorld(t, policy);
    if (record !== null) world.dns.zone.set(stsRecord, record === 'SERVFAIL' ? record : [...record]);
    const server = await world.mx('good');
    assert.deepEqual([await world.send('required'), server.connections], [expected, 0]);
  });
}

void test('on loopback only a route may have any certificate, and not if its TLS is off', async (t) => {
  const world = await tlsWorld(t, {}, true);
  await world.mx('selfSigned');
  assert.equal(await world.send('required'), 'failed 5.7.10');
  world.core.set('routes.there.example', world.firstHost);
  assert.equal(await world.send('required'), 'delivered');
  world.core.set('domains.there.example.tls', 'none');
  assert.equal(await world.send('required'), 'failed 5.7.10');
});

for (const [mode, lenient, strict, refusal] of [
  ['testing', null, 'required', 'failed 5.7.10'],
  ['enforce', 'optional', null, 'deferred 4.7.5'],
] as const) {
  void test(`a message with TLS ${strict ?? lenient} shares no session, pipeline or verdict with others`, async (t) => {
    const world = await tlsWorld(t, { mode });
    const server = await world.mx('selfSigned');
    world.core.dialoguesMax = 1;
    const requests = [lenient, lenient, lenient, strict, lenient];
    const outcomes: string[] = [];
    for (const job of requests.map((each) => world.queue(each))) outcomes.push(await world.outcomeOf(job));
    assert.deepEqual(outcomes, ['delivered', 'delivered', 'delivered', refusal, 'delivered']);
    assert.deepEqual(mailLines(server), Array(4).fill(plainMail));
  });
}

for (const [kind, ofRequired, line] of [
  ['good', 'delivered', 'MAIL FROM:<> REQUIRETLS'],
  ['noExtension', 'delivered', 'MAIL FROM:<>'],
  ['selfSigned', 'failed 5.7.10', 'MAIL FROM:<>'],
] as const) {
  void test(`a ${kind} host gets our report, and other mail with the null sender is ${ofRequired}`, async (t) => {
    const world = await tlsWorld(t);
    const server = await world.mx(kind);
    assert.deepEqual([await world.send('preferred', ''), await world.send('required', '')], ['delivered', ofRequired]);
    assert.deepEqual(new Set(mailLines(server)), new Set([line]));
  });
}

for (const [name, value] of [
  ['tls', 'required'],
  ['mtaSts', 'true'],
] as const) {
  void test(`TLS-Required: No does not weaken domains.<domain>.${name}`, async (t) => {
    const world = await tlsWorld(t, { mode: 'enforce', mx: ['other.example'] });
    await world.mx('good');
    assert.equal(await world.send('optional'), 'delivered');
    world.core.set(`domains.there.example.${name}`, value);
    assert.equal(await world.send('optional'), 'deferred 4.7.5');
  });
}

for (const kind of ['cleartext', 'selfSigned'] as const) {
  void test(`TLS-Required: No gives a ${kind} relay no password and no message`, async (t) => {
    const world = await tlsWorld(t);
    const server = await world.mx(kind);
    world.core.set('relay', world.firstHost).set('relay.tls', 'required');
    assert.match(await world.send('optional'), /^deferred/);
    world.core.set('relay.tls', 'opportunistic').set('relay.user', 'ann').set('relay.password', 'secret');
    assert.match(await world.send('optional'), /^deferred/);
    assert.doesNotMatch(server.lines.join('\n'), /^(?:AUTH|MAIL)/m);
  });
}

for (const [kind, expected] of [
  ['good', 'delivered'],
  ['noExtension', 'delivered'],
  ['cleartext', 'deferred 4.7.10'],
  ['selfSigned', 'deferred 4.7.10'],
  ['otherName', 'deferred 4.7.10'],
] as const) {
  void test(`a rule that requires TLS, to a ${kind} MX host without MTA-STS, or relay: ${expected}`, async (t) => {
    const world = await tlsWorld(t);
    world.dns.zone.set(stsRecord, ['other']);
    const server = await world.mx(kind);
    assert.equal(await world.send('verified'), expected);
    world.core.set('relay', world.firstHost);
    assert.equal(await world.send('verified'), expected);
    assert.deepEqual(mailLines(server), expected === 'delivered' ? [plainMail, plainMail] : []);
  });
}
