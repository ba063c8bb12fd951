/** What a sender is told (RFC 3464), and that he is told once. */
import assert from 'node:assert/strict';
import PostalMime from 'postal-mime';
import { test } from 'node:test';
import { formatReport } from '../../../../actors/delivery/courier/reports.ts';
import { reportedFailure } from '../../../../actors/mail/bounce/blame.ts';
import { parseReport } from '../../../../actors/mail/bounce/parse-report.ts';
import type { DeliveryReport } from '../../../../actors/mail/bounce/report.ts';
import type { Report } from '../../../../actors/delivery/delivery-domain/protocol.ts';
import { fingerprintOf } from '../../../../actors/mail/fingerprint.ts';
import { headerFacts } from '../../../../actors/mail/header-facts.ts';
import { refused, tryLater } from '../../../../runtime/base/errors.ts';
import { courierWorld } from '../../../support/courier-world.ts';
import { loopTurns, until } from '../../../support/smtp-until.ts';
import { english } from '../../../../actors/base/notice-language.ts';

const original = Buffer.from('From: ann@here.example\r\nSubject: hello\r\n\r\nsecret text\r\n');

function reportOf(changes: Partial<Report> = {}): Report {
  return {
    reportId: 'r1',
    kind: 'failure',
    atMs: Date.UTC(2026, 10, 3, 14, 3, 7),
    mailId: 'mail-1',
    envelope: { reversePath: 'ann@here.example', submitter: 'a-ann', tenant: null, stream: null, tags: [] },
    dsn: { ret: null, envelopeId: 'QQ1' },
    body: { hash: 'h', sizeBytes: original.length },
    arrivedAtMs: Date.UTC(2026, 10, 3, 14, 3, 0),
    recipients: [
      {
        address: 'bob@there.example',
        outcome: 'failed',
        code: 550,
        enhanced: '5.1.1',
        text: 'who is that?',
        orcpt: 'rfc822;Bob@there.example',
        mx: 'mx.there.example',
        willRetryUntilMs: null,
      },
    ],
    ...changes,
  };
}

const reporter = { hostname: 'here.example', domain: 'here.example' };
const header = { isWhole: false, bytes: original.subarray(0, 42) };
const textOf = (report: Report, part = header): string =>
  Buffer.from(formatReport(report, part, reporter).bytes).toString();

void test('a failure, word by word', () => {
  assert.equal(
    textOf(reportOf()),
    [
      'From: Mail delivery <mailer-daemon@here.example>',
      'To: <ann@here.example>',
      'Subject: Undelivered mail returned to sender',
      'Date: Tue, 03 Nov 2026 14:03:07 +0000',
      'Message-ID: <r1.report@here.example>',
      'Auto-Submitted: auto-replied',
      'MIME-Version: 1.0',
      'Content-Type: multipart/report; report-type=delivery-status;',
      '\tboundary="=_r1"',
      '',
      '--=_r1',
      'Content-Type: text/plain; charset=utf-8',
      'Content-Transfer-Encoding: 8bit',
      '',
      'This is the mail server at here.example.',
      '',
      'Your message could not be delivered to the recipients below. No further attempts will be made.',
      '',
      '  <bob@there.example> (mx.there.example)',
      '    550 5.1.1 who is that?',
      '',
      '--=_r1',
      'Content-Type: message/delivery-status',
      'Content-Transfer-Encoding: 7bit',
      '',
      'Reporting-MTA: dns; here.example',
      'Original-Envelope-Id: QQ1',
      'Arrival-Date: Tue, 03 Nov 2026 14:03:00 +0000',
      '',
      'Original-Recipient: rfc822;Bob@there.example',
      'Final-Recipient: rfc822; bob@there.example',
      'Action: failed',
      'Status: 5.1.1',
      'Remote-MTA: dns; mx.there.example',
      'Diagnostic-Code: smtp; 550 5.1.1 who is that?',
      '',
      '--=_r1',
      'Content-Type: text/rfc822-headers',
      'Content-Transfer-Encoding: 8bit',
      '',
      'From: ann@here.example',
      'Subject: hello',
      '',
      '',
      '--=_r1--',
      '',
    ].join('\r\n'),
  );
});

void test('a stranger does not learn where an address here leads', () => {
  const { envelope, recipients } = reportOf();
  const [recipient] = recipients;
  const text = '<bob@there.example>: who is that?';
  const forwarded = { ...recipient!, text, orcpt: 'rfc822;alias@here.example' };
  const direct = { ...recipient!, address: 'other@x.example', orcpt: null, mx: 'mx.x.example', text: 'no such user' };
  for (const kind of ['failure', 'delay'] as const) {
    const stranger = { ...envelope, submitter: null };
    const report = textOf(reportOf({ kind, envelope: stranger, recipients: [forwarded, direct] }));
    assert.doesNotMatch(report, /there\.example/);
    assert.match(report, / {2}<alias@here\.example>\r\n {4}5\.2\.4 this address forwards to another address/);
    assert.match(report, /\r\nFinal-Recipient: rfc822; alias@here\.example\r\nAction: \w+\r\nStatus: 5\.2\.4\r\n\r\n/);
    assert.match(report, /\r\nDiagnostic-Code: smtp; 550 5\.1\.1 no such user/);
  }
  assert.match(textOf(reportOf({ recipients: [forwarded] })), /Final-Recipient: rfc822; bob@there\.example/);
});

void test('the failure of a target never reads as that of its alias', () => {
  const { envelope, recipients } = reportOf();
  for (const submitter of [null, 'a-ann']) {
    for (const enhanced of ['', '5.1.1', '5.1.2', '5.1.10', '5.2.1', '5.4.4', '5.3.4']) {
      const target = { ...recipients[0]!, enhanced, orcpt: 'rfc822;team@here.example' };
      const text = textOf(reportOf({ envelope: { ...envelope, submitter }, recipients: [target] }));
      const read = reportedFailure(parseReport(Buffer.from(text)) as DeliveryReport, 'team@here.example', '');
      assert.equal(read.class, 'soft', enhanced);
      if (submitter === null) assert.equal(read.enhanced, enhanced === '5.3.4' ? enhanced : '5.2.4');
    }
  }
});

void test('a reader of MIME finds its three parts', async () => {
  const { bytes } = formatReport(reportOf(), { isWhole: true, bytes: original }, reporter);
  const mail = await PostalMime.parse(bytes, { forceRfc822Attachments: true });
  assert.match(mail.text ?? '', /bob@there\.example/);
  const types = mail.attachments.map(({ mimeType }) => mimeType);
  assert.deepEqual(types, ['message/delivery-status', 'message/rfc822']);
});

void test('delay names the end of the trying; success says handed over', () => {
  const [recipient] = reportOf().recipients;
  const willRetryUntilMs = Date.UTC(2026, 10, 8);
  const delay = textOf(
    reportOf({ kind: 'delay', recipients: [{ ...recipient!, code: 451, enhanced: '', willRetryUntilMs }] }),
  );
  assert.match(delay, /\r\nAction: delayed\r\nStatus: 4\.0\.0\r\n/);
  assert.match(delay, /\r\nWill-Retry-Until: Sun, 08 Nov 2026 00:00:00 \+0000\r\n/);
  const success = textOf(reportOf({ kind: 'success', recipients: [{ ...recipient!, code: 250, enhanced: '2.0.0' }] }));
  assert.match(success, /\r\nAction: relayed\r\nStatus: 2\.0\.0\r\n/);
});

void test('a success at a mailbox here is reported as delivered', () => {
  const local = { ...reportOf().recipients[0]!, code: 0, enhanced: '2.0.0', mx: '' };
  assert.match(textOf(reportOf({ kind: 'success', recipients: [local] })), /\r\nAction: delivered\r\n/);
});

for (const [what, reversePath, address, orcpt, expected] of [
  ['the local sender', 'ann@B.example', 'bob@c.example', null, 'b.example'],
  ['the local mailbox', 'eve@there.example', 'bob@c.example', null, 'c.example'],
  ['the forwarding address', 'eve@there.example', 'bob@far.example', 'rfc822;bob@b.example', 'b.example'],
  ['the cluster, when no address is local', 'eve@there.example', 'bob@far.example', null, 'a.example'],
] as const) {
  void test(`a report comes from the domain of ${what}`, async (t) => {
    const { core, submitted } = await courierWorld(t, { hostname: 'node1.internal' });
    for (const name of ['a', 'b', 'c']) core.domains.add(`${name}.example`);
    const { envelope, recipients } = reportOf();
    const about = { envelope: { ...envelope, reversePath }, recipients: [{ ...recipients[0]!, address, orcpt }] };
    core.report('there.example', reportOf({ body: core.body(original), ...about }));
    await until(() => submitted.length === 1);
    const { from, messageId } = await PostalMime.parse(submitted[0]!.bytes);
    assert.deepEqual([from?.address, messageId], [`mailer-daemon@${expected}`, `<r1.report@${expected}>`]);
  });
}

void test('no text of a server ends its field, and words of ours are no diagnostic code', () => {
  const [recipient] = reportOf().recipients;
  const text = `x\r\nAction: delivered\r\n\r\n--=_r1--\r\n${'y'.repeat(5_000)}`;
  const report = textOf(reportOf({ recipients: [{ ...recipient!, text, address: 'b\r\nX: y@z', mx: 'a\r\nb' }] }));
  assert.equal(report.includes('\r\nAction: delivered'), false);
  assert.equal(report.includes('\r\nX: y'), false);
  assert.ok(report.split('\r\n').every((line) => line.length < 998));
  assert.equal(textOf(reportOf({ recipients: [{ ...recipient!, code: 0 }] })).includes('Diagnostic-Code'), false);
});

void test('long addresses are not cut', () => {
  const { envelope, recipients } = reportOf();
  const address = `${'x'.repeat(880)}@there.example`;
  const long = { ...recipients[0]!, address, orcpt: `rfc822;${address}` };
  const lines = textOf(reportOf({ envelope: { ...envelope, reversePath: address }, recipients: [long] })).split('\r\n');
  for (const line of [
    `To: <${address}>`,
    `Final-Recipient: rfc822; ${address}`,
    `Original-Recipient: rfc822;${address}`,
  ]) {
    assert.ok(lines.includes(line), line.slice(0, 20));
  }
});

void test('addresses beyond ASCII: the types of RFC 6533', () => {
  const [recipient] = reportOf().recipients;
  const report = textOf(reportOf({ recipients: [{ ...recipient!, address: 'böb@there.example' }] }));
  assert.match(report, /report-type=global-delivery-status/);
  assert.match(report, /\r\nFinal-Recipient: utf-8; böb@there\.example\r\n/);
});

void test('a report is submitted and the queue told; the same one again has the same bytes', async (t) => {
  const { core, submitted } = await courierWorld(t);
  const body = core.body(original);
  core.fail('reported', tryLater('busy', 'x'));
  core.report('there.example', reportOf({ body }));
  await until(() => core.reported.includes('r1'));
  assert.deepEqual([submitted.length, submitted[0]?.to], [2, 'ann@here.example']);
  assert.deepEqual(submitted[0]?.bytes, submitted[1]?.bytes);
  const text = Buffer.from(submitted[0]!.bytes).toString();
  assert.ok(text.includes('Subject: hello') && !text.includes('secret text'));
});

void test('a report that two nodes write, since one died before it could say so, is one mail to its reader', async (t) => {
  const prints = [];
  for (const hostname of ['n1.example', 'n2.example']) {
    const { core, submitted } = await courierWorld(t, { hostname });
    core.report('there.example', reportOf({ body: core.body(original) }));
    await until(() => submitted.length === 1);
    const { to: recipient, bytes, contentHash } = submitted[0]!;
    const { messageId } = headerFacts(bytes).facts;
    prints.push(fingerprintOf({ reversePath: '', recipient, messageId, contentHash }));
  }
  assert.ok(prints[0] !== null && prints[0] === prints[1]);
});

void test('RET=FULL brings a failed mail back whole', async (t) => {
  const { core, submitted } = await courierWorld(t);
  const dsn = { ret: 'full', envelopeId: null } as const;
  core.report('there.example', reportOf({ body: core.body(original), dsn }));
  await until(() => submitted.length === 1);
  assert.ok(Buffer.from(submitted[0]!.bytes).toString().includes('secret text'));
});

void test('a report about a REQUIRETLS message quotes only its ID, even with RET=FULL, and prefers REQUIRETLS', async (t) => {
  const { core, submitted } = await courierWorld(t);
  const envelope = { ...reportOf().envelope, tlsRequest: 'required' } as const;
  const remote = { ...reportOf().recipients[0]!, text: 'secret' };
  const rejected = { ...remote, code: 0, enhanced: '5.7.1' };
  const recipients = [
    remote,
    rejected,
    { ...rejected, enhanced: '5.7.2' },
    { ...rejected, note: { author: null, text: 'secret' } },
    { ...rejected, enhanced: '5.7.10', text: 'no STARTTLS' },
  ];
  const body = core.body(Buffer.from('Subject: secret\r\nMessage-ID: <m@x>\r\n\r\nsecret\r\n'));
  core.report('there.example', reportOf({ body, dsn: { ret: 'full', envelopeId: null }, envelope, recipients }));
  await until(() => submitted.length === 1);
  const text = Buffer.from(submitted[0]!.bytes).toString();
  assert.doesNotMatch(text, /secret/);
  assert.match(text, /550 5\.1\.1.*no STARTTLS.*Message-ID: <m@x>/s);
  assert.equal(submitted[0]!.tlsRequest, 'preferred');
});

void test('a submission that may work later is tried again; a sender who does not exist gets none', async (t) => {
  const answers = [tryLater('busy', 'x'), refused('unknownRecipient', 'x')];
  let tries = 0;
  const { core, logged } = await courierWorld(t, {
    submit: () => {
      const error = answers[tries++];
      return error === undefined ? Promise.resolve() : Promise.reject(error);
    },
  });
  core.report('there.example', reportOf({ body: core.body(original) }));
  await until(() => core.reported.includes('r1'));
  assert.equal(tries, 2);
  assert.ok(logged.some((line) => line.includes('dropped a delivery status notification')));
});

void test('never a report about a report', async (t) => {
  const { core, submitted } = await courierWorld(t);
  const envelope = { ...reportOf().envelope, reversePath: '' };
  core.report('there.example', reportOf({ body: core.body(original), envelope }));
  await until(() => core.reported.includes('r1'));
  await loopTurns(20);
  assert.equal(submitted.length, 0);
});

void test('a translated report has an ASCII header, and the same part for programs', async () => {
  const failure = { subject: '配信できませんでした'.repeat(4), says: '宛先に届きませんでした。' };
  const japanese = {
    ...english,
    language: 'ja',
    report: { ...english.report, failure, senderName: 'メール配信' },
  } as const;
  const [usual = '', translated = ''] = [english, japanese].map((phrases) => {
    const reporter = { hostname: 'mx.here.example', domain: 'here.example' };
    return Buffer.from(
      formatReport(reportOf(), { isWhole: true, bytes: original }, reporter, phrases).bytes,
    ).toString();
  });

  const { subject, from, text } = await PostalMime.parse(translated);
  assert.deepEqual([subject, from?.name], [failure.subject, 'メール配信']);
  assert.ok(text?.includes(failure.says));
  assert.match(translated, /^(?:[\t -~]{1,78}\r\n)+\r\n/);
  assert.match(translated, /^Content-Language: ja\r$/m);
  assert.equal(translated.split('Reporting-MTA')[1], usual.split('Reporting-MTA')[1]);
});
