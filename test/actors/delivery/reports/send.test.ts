import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import PostalMime from 'postal-mime';
import type { DmarcFinding } from '../../../../actors/inbound/inspect/findings.ts';
import { reportAttachments } from '../../../../actors/delivery/reports/receive/attachments.ts';
import { dmarcDestinations, tlsDestinations } from '../../../../actors/delivery/reports/send/destinations.ts';
import { dmarcResultOf } from '../../../../actors/delivery/reports/send/dmarc-report.ts';
import { ReportSender } from '../../../../actors/delivery/reports/send/sender.ts';
import { type Result, Tally, tallyLimits } from '../../../../actors/delivery/reports/send/tally.ts';
import { tlsResultOf } from '../../../../actors/delivery/reports/send/tls-report.ts';
import { dayMs, findingOf, ReportWorld } from './world.ts';

const rua = ['mailto:dmarc@remote.example'];
const forgery = (uris = rua, changes: Partial<DmarcFinding> = {}): Result =>
  dmarcResultOf(findingOf(uris, changes), true);

async function commit(world: ReportWorld, results: readonly Result[]): Promise<void> {
  const tally = new Tally(world.context);
  for (const result of results) tally.add(result);
  await tally.stop();
}

/** Each call is another node. */
function sendAfter(world: ReportWorld, ms: number): Promise<void> {
  world.clock.advance(ms);
  return new ReportSender(world.context).sendDue();
}

const contentOf = ({ queued }: ReportWorld): string =>
  gunzipSync(reportAttachments(queued[0]?.bytes ?? Buffer.of())[0] ?? '').toString();

void test('the results of two nodes become one signed report after the period, with one commit per node', async () => {
  const world = new ReportWorld();
  await commit(world, Array(500).fill(forgery()));
  await commit(world, [forgery(), forgery(rua, { evaluated: { dkim: 'pass', spf: 'fail' }, disposition: 'none' })]);
  await sendAfter(world, dayMs / 2 - 1);
  assert.deepEqual(world.commands, ['add', 'add']);
  await sendAfter(world, dayMs / 2);
  await sendAfter(world, dayMs);
  assert.deepEqual(
    world.queued.map(({ to, reversePath }) => [to, reversePath]),
    [['dmarc@remote.example', '']],
  );
  const mail = await PostalMime.parse(world.queued[0]?.bytes ?? '');
  assert.match(mail.headers.find(({ key }) => key === 'dkim-signature')?.value ?? '', /d=example\.org/);
  assert.match(
    mail.subject ?? '',
    /^Report Domain: remote\.example Submitter: example\.org Report-ID: <\w+@example\.org>$/,
  );
  assert.match(
    mail.attachments[0]?.filename ?? '',
    /^example\.org!remote\.example!1799107200!1799193599!\w+\.xml\.gz$/,
  );
  assert.match(contentOf(world), /<count>501<\/count>\s*<policy_evaluated>\s*<disposition>reject</);
  assert.match(contentOf(world), /<count>1<\/count>\s*<policy_evaluated>\s*<disposition>pass</);
  assert.match(contentOf(world), /<selector>&#60;a&#38;b&#62;\?</);
});

void test('a policy that was not enforced is reported as overridden', () => {
  const { disposition, override } = JSON.parse(dmarcResultOf(findingOf(rua), false).row);
  assert.deepEqual([disposition, override.type], ['none', 'local_policy']);
});

for (const step of ['enqueue', 'finish']) {
  void test(`a report is queued once if its node fails at ${step}`, async () => {
    const world = new ReportWorld();
    await commit(world, [forgery()]);
    world.failing = step;
    await Promise.allSettled([sendAfter(world, dayMs)]);
    world.failing = null;
    await sendAfter(world, 3_600_000);
    assert.deepEqual(world.commands, [
      'add',
      'claim',
      'enqueue',
      ...(step === 'finish' ? [step] : []),
      'claim',
      'enqueue',
      'finish',
    ]);
    assert.equal(world.queued.length, 1);
  });
}

void test('a DNS failure postpones one destination without repeating the other, and size limits are honoured', async () => {
  const world = new ReportWorld();
  const name = 'remote.example._report._dmarc.vendor.example';
  world.txt.set(name, 'failed');
  await commit(world, [
    forgery(['mailto:a@remote.example!1m', 'mailto:small@remote.example!500', 'mailto:b@vendor.example']),
  ]);
  await sendAfter(world, dayMs);
  world.txt.set(name, ['v=DMARC1']);
  await sendAfter(world, 3_600_000);
  assert.deepEqual(
    world.queued.map(({ to }) => to),
    ['a@remote.example', 'b@vendor.example'],
  );
});

void test('nothing is sent unsigned, or after sending was turned off', async () => {
  const world = new ReportWorld();
  await commit(world, [forgery()]);
  world.settings['reports.domain'] = 'not-hosted.example';
  await sendAfter(world, dayMs);
  assert.deepEqual(world.commands, ['add']);
  Object.assign(world.settings, { 'reports.domain': '', 'reports.sendDmarc': 'false' });
  await sendAfter(world, 0);
  assert.deepEqual([world.queued, world.counts], [[], { disabled: 1 }]);
});

void test('a destination in another organisation must have agreed', async () => {
  const { txt, context } = new ReportWorld();
  const addresses = async (domain: string, ...uris: string[]) =>
    (await dmarcDestinations(context.resolver, domain, uris)).found.map(({ address }) => address);
  const agree = (host: string, record: string) => txt.set(`a.example._report._dmarc.${host}`, [record]);
  agree('yes.example', 'v=DMARC1;');
  agree('moved.example', 'v=DMARC1; rua=mailto:new@moved.example');
  agree('onward.example', 'v=DMARC1; rua=mailto:x@third.example');
  agree('spf.example', 'v=spf1 -all');
  const hosts = ['no', 'yes', 'moved', 'onward', 'spf'];
  assert.deepEqual(await addresses('a.example', ...hosts.map((host) => `mailto:r@${host}.example`)), [
    'r@yes.example',
    'new@moved.example',
  ]);
  assert.deepEqual(await addresses('a.github.io', 'mailto:r@b.github.io'), []);
  const odd = [
    'mailto:r%0d%0aBcc:x@a.example',
    'https://a.example/',
    'mailto:r@[192.0.2.1]',
    ' MAILTO:r%2B1@Sub.A.example?subject=x',
  ];
  assert.deepEqual(await addresses('a.example', ...odd), ['r+1@sub.a.example']);
  assert.equal(
    (await addresses('a.example', ...Array.from({ length: 9 }, (_, i) => `mailto:${i}@a.example`))).length,
    5,
  );
});

void test('a TLS report goes to the address in the TLSRPT record, with totals for each policy', async () => {
  const world = new ReportWorld();
  const record = 'v=TLSRPTv1; rua=https://remote.example/r,mailto:tls@vendor.example';
  world.txt.set('_smtp._tls.remote.example', [record]).set('_smtp._tls.twice.example', [record, record]);
  assert.deepEqual((await tlsDestinations(world.context.resolver, 'twice.example')).found, []);
  const policy = { type: 'sts', lines: ['version: STSv1'], mxPatterns: ['mx.remote.example'] } as const;
  const good = {
    domain: 'remote.example',
    policy,
    failure: null,
    mxHost: 'mx.remote.example',
    receivingIp: '192.0.2.5',
    sendingIp: null,
  };
  const bad = { ...good, failure: { type: 'certificate-expired', reason: 'expired' } } as const;
  await commit(world, [good, good, bad, { ...good, domain: 'silent.example' }].map(tlsResultOf));
  await sendAfter(world, dayMs);
  assert.deepEqual(
    world.queued.map(({ to }) => to),
    ['tls@vendor.example'],
  );
  assert.match(String(world.queued[0]?.bytes), /^TLS-Report-Domain: remote\.example\r$[^]*report-type="tlsrpt"/m);
  const report = JSON.parse(contentOf(world));
  assert.deepEqual(report['date-range'], {
    'start-datetime': '2027-01-05T00:00:00Z',
    'end-datetime': '2027-01-05T23:59:59Z',
  });
  const [{ summary, 'failure-details': failures }] = report.policies;
  assert.deepEqual(summary, { 'total-successful-session-count': 2, 'total-failure-session-count': 1 });
  assert.deepEqual([failures.length, failures[0]['result-type']], [1, 'certificate-expired']);
});

void test('results beyond the limits, or without an outbox, are dropped and counted', async () => {
  const world = new ReportWorld();
  const sources = Array.from({ length: tallyLimits.rowsMax + 7 }, (_, i) =>
    forgery(rua, { sourceIp: `2001:db8::${i}` }),
  );
  await commit(world, sources);
  assert.equal(world.commands.length, tallyLimits.rowsMax / tallyLimits.rowsPerCommitMax);
  world.failing = 'add';
  await commit(world, [forgery()]);
  assert.deepEqual(world.counts, { limit: 4_007, unavailable: 1 });
  await sendAfter(world, dayMs);
  assert.equal(contentOf(world).match(/<record>/g)?.length, 1_000);
  assert.match(contentOf(world), /<error>4000 messages are omitted/);
});
