/** MTA-STS in the courier. DANE needs a validating resolver, and is tested in test/peers/tls-policy.network.test.ts. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { validatingResolver } from '../../../../../actors/base/dns/validating-resolver.ts';
import type { TlsResult } from '../../../../../actors/mail/tls-result.ts';
import type { StsPolicy } from '../../../../../actors/delivery/sts-cache/protocol.ts';
import { systemClock } from '../../../../../runtime/base/clock.ts';
import { systemRandom } from '../../../../../runtime/base/random.ts';
import { issue } from '../../../../support/certificate-authority.ts';
import { courierWorld } from '../../../../support/courier-world.ts';
import { LoopClock } from '../../../../support/fake-clock.ts';
import { until } from '../../../../support/smtp-until.ts';

async function stsWorld(t: TestContext, mode: StsPolicy['mode'], mx = ['*.there.example']) {
  const ca = await issue('test CA', { isCa: true });
  const usual = getCACertificates('default');
  setDefaultCACertificates([ca.certificate]);
  t.after(() => setDefaultCACertificates(usual));
  const results: TlsResult[] = [];
  const clock = new LoopClock();
  const world = await courierWorld(t, {
    clock,
    fetchStsPolicy: async () => ({ mode, mx, maxAgeSeconds: 86_400 }),
    onTlsResult: (result) => void results.push(result),
  });
  world.dns.zone.set('TXT _mta-sts.there.example', ['v=STSv1; id=1']);
  const queue = () => world.core.mail('there.example', { to: 'bob@there.example' });
  return {
    ...world,
    clock,
    ca,
    results,
    queue,
    reported: () => results.map(({ policy, failure }) => `${policy.type} ${failure?.type ?? 'success'}`),
    async send(job = queue()) {
      await until(() => {
        clock.advance(10);
        return world.core.attemptOf(job) !== undefined;
      });
      return { ...world.core.attemptOf(job)!, ...world.core.resultOf(job)! };
    },
  };
}

void test('an enforced policy passes over every failing host, and none of them gets a message', async (t) => {
  const world = await stsWorld(t, 'enforce');
  const good = await issue('*.there.example', { by: world.ca });
  const failing = [
    await world.remote('there.example', {}, { preference: 1, certificate: await issue('*.there.example') }),
    await world.remote('there.example', {}, { preference: 2, certificate: await issue('a.example', { by: world.ca }) }),
    await world.remote('there.example', { STARTTLS: '454 4.7.0 no' }, { preference: 3, certificate: good }),
    await world.remote('there.example', { TLS: 'DROP' }, { preference: 4, certificate: good }),
  ];
  await world.remote('there.example', {}, { preference: 5, certificate: good });
  const { outcome, tls } = await world.send();
  assert.deepEqual([outcome, tls.policy], ['delivered', 'MTA-STS']);
  assert.match(tls.outcome, /^TLSv1\.3 .*\(MTA-STS verified\)$/);
  for (const { connections, mails } of failing) assert.deepEqual([connections, mails], [1, []]);
  const types = [
    'certificate-not-trusted',
    'certificate-host-mismatch',
    'starttls-not-supported',
    'validation-failure',
  ];
  assert.deepEqual(
    world.reported(),
    [...types, 'success'].map((type) => `sts ${type}`),
  );
  assert.partialDeepStrictEqual(world.results.at(-1), {
    domain: 'there.example',
    mxHost: 'mx6.there.example',
    receivingIp: '127.0.1.5',
    sendingIp: '127.0.0.1',
    policy: { mxPatterns: ['*.there.example'] },
  });
});

void test('a host that the policy omits is not contacted, also not after a deferral', async (t) => {
  const world = await stsWorld(t, 'enforce', ['mx2.there.example']);
  const certificate = await issue('*.there.example', { by: world.ca });
  await world.remote('there.example', { RCPT: '451 4.3.0 later' }, { preference: 1, certificate });
  const unlisted = await world.remote('there.example', {}, { preference: 2, certificate });
  assert.deepEqual([(await world.send()).code, unlisted.connections], [451, 0]);
});

void test('the deferral names the policy failure, although a later host is merely down', async (t) => {
  const world = await stsWorld(t, 'enforce');
  await world.remote(
    'there.example',
    {},
    { preference: 1, certificate: await issue('*.there.example', { by: world.ca, isExpired: true }) },
  );
  await world.remote('there.example', { CONNECT: 'DROP' }, { preference: 2 });
  const { outcome, enhanced, text } = await world.send();
  assert.deepEqual([outcome, enhanced], ['deferred', '4.7.5']);
  assert.match(text, /^MTA-STS policy of there\.example not met by mx2\.there\.example \(certificate-expired\)/);
});

for (const [mode, reported] of [
  ['testing', 'sts'],
  ['none', 'no-policy-found'],
] as const) {
  void test(`mode ${mode} delivers in clear text and reports it once`, async (t) => {
    const world = await stsWorld(t, mode);
    await world.remote('there.example', { STARTTLS: '454 4.7.0 no' }, { certificate: await issue('a.example') });
    assert.equal((await world.send()).outcome, 'delivered');
    assert.deepEqual(world.reported(), [`${reported} starttls-not-supported`]);
  });
}

for (const key of [
  'queue.mtaSts',
  'domains.there.example.mtaSts',
  'domains.there.example.tls',
  'routes.there.example',
  'relay',
]) {
  void test(`${key} exempts mail from the policy`, async (t) => {
    const world = await stsWorld(t, 'enforce');
    await world.remote('there.example');
    world.core.set(
      key,
      key.endsWith('mtaSts') ? 'false' : key.endsWith('tls') ? 'none' : `mx2.there.example:${world.port}`,
    );
    assert.equal((await world.send()).outcome, 'delivered');
    assert.ok(!world.dns.asked.includes('TXT _mta-sts.there.example'));
  });
}

void test('a TLS report ignores the policy and is not reported, and other mail does not share its connection', async (t) => {
  const world = await stsWorld(t, 'enforce');
  const server = await world.remote('there.example');
  const ofStream = (stream: string, submitter: string | null = null) =>
    world.core.mail('there.example', {
      to: 'bob@there.example',
      envelope: { reversePath: '', submitter, tenant: null, stream, tags: [] },
    });
  const jobs = [
    ofStream('tls-report'),
    world.queue(),
    ofStream('dmarc-report'),
    ofStream('tls-report', 'ann@here.example'),
  ];
  const outcomes = [];
  for (const job of jobs) outcomes.push((await world.send(job)).outcome);
  assert.deepEqual(outcomes, ['delivered', 'deferred', 'deferred', 'deferred']);
  assert.equal(server.lines.filter((line) => line.startsWith('MAIL')).length, 1);
  assert.equal(world.results.length, 2);
});

void test('an open connection is not used once a new policy forbids it', async (t) => {
  const world = await stsWorld(t, 'enforce');
  world.dns.zone.delete('TXT _mta-sts.there.example');
  const server = await world.remote('there.example', {}, { extensions: [] });
  world.core.go = () => {
    world.dns.zone.set('TXT _mta-sts.there.example', ['v=STSv1; id=1']);
    world.clock.advance(9_000);
    return true;
  };
  const jobs = Array.from({ length: 10 }, world.queue);
  world.core.dialoguesMax = 1;
  assert.equal((await world.send(jobs.at(-1))).enhanced, '4.7.4');
  assert.equal(server.mails.length, 7);
});

void test('an unsigned domain gets no TLSA query, and a failed MTA-STS lookup does not defer it', async (t) => {
  const world = await stsWorld(t, 'enforce');
  world.dns.zone.set('TXT _mta-sts.there.example', 'SERVFAIL');
  await world.remote('there.example');
  assert.equal((await world.send()).outcome, 'delivered');
  const asked = world.dns.asked.map((question) => question.split(' ')[0]!).filter((type) => type !== 'TXT');
  assert.deepEqual(asked.sort(), ['A', 'AAAA', 'MX']);
});

void test('the AD bit is trusted only if every resolver is on loopback or declared', () => {
  const isUsed = (servers: string[], isTrusted = false) =>
    validatingResolver({ servers, isTrusted, clock: systemClock, random: systemRandom }) !== null;
  assert.equal(isUsed(['127.0.0.53', '[::1]:5353', '::1']), true);
  assert.equal(isUsed(['127.0.0.1', '192.0.2.53']), false);
  assert.equal(isUsed(['192.0.2.53:53'], true), true);
});
