import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { parseReport } from '../../../../actors/mail/bounce/parse-report.ts';

const daemon = 'From: MAILER-DAEMON@mx.example.net\nTo: news@example.com\nSubject: Undeliverable\n';
const original =
  'Return-Path: <Signed-1@example.com>\nMessage-ID: <m1@example.com>\nTo: ann@example.net\n\nUser unknown\n';
const parse = (text: string) => parseReport(Buffer.from(text));

function multipart(header: string, parts: Readonly<Record<string, string>>, boundary = 'b'): string {
  const each = Object.entries(parts).map(([type, content]) => `--${boundary}\nContent-Type: ${type}\n\n${content}\n`);
  return `${header}Content-Type: multipart/report; boundary=${boundary}\n\n${each.join('')}--${boundary}--\n`;
}

const dsn = (fields: string, notice = 'Sorry.'): string =>
  multipart(daemon, { 'text/plain': notice, 'message/delivery-status': fields, 'message/rfc822': original });
const status = (name: string, action: string, code: string): string =>
  `Final-Recipient: rfc822; ${name}@example.net\nAction: ${action}\nStatus: ${code}\n`;
const arf = (fields: string, returned = original): string =>
  multipart('From: fbl@example.net\n', { 'message/feedback-report': fields, 'text/rfc822-headers': returned });

function summary(text: string): string[] {
  const report = parse(text);
  if (report.kind !== 'bounce' && report.kind !== 'delay') return [report.kind];
  return [report.kind, ...report.recipients.map((each) => `${each.address} ${each.class} ${each.reason}`)];
}

void test('a DSN gives the recipient, its reply and the original message, with any line ends', () => {
  const fields = `Original-Recipient: rfc822;a@example.org\n${status('Ann', 'failed', '5.0.0')}`;
  const message = dsn(`${fields}Diagnostic-Code: smtp; 550 5.1.1 No such\n  user\n`);
  const reply = { code: 550, enhanced: '5.1.1', text: '550 5.1.1 No such user', class: 'hard', reason: 'unknownUser' };
  for (const lineEnd of ['\n', '\r\n', '\r']) {
    assert.deepEqual(parse(message.replaceAll('\n', lineEnd)), {
      kind: 'bounce',
      recipients: [{ address: 'ann@example.net', originalAddress: 'a@example.org', ...reply }],
      original: { messageId: '<m1@example.com>', returnPaths: ['Signed-1@example.com'] },
    });
  }
});

void test('only the failed recipients of a DSN bounce, each for its own reason', () => {
  const fields =
    status('ann', 'failed', '5.2.2') + status('bo', 'delivered', '2.0.0') + status('cy', 'failed', '5.1.1');
  assert.deepEqual(summary(dsn(fields)), [
    'bounce',
    'ann@example.net soft mailboxFull',
    'cy@example.net hard unknownUser',
  ]);
  assert.deepEqual(summary(dsn(status('ann', 'relayed', '2.0.0'), 'ann@example.net: user unknown')), ['other']);
});

void test('a delay or an expiry is never hard', () => {
  assert.deepEqual(summary(dsn(status('ann', 'delayed', '5.1.1'))), ['delay', 'ann@example.net soft unknownUser']);
  const expired = `${status('ann', 'failed', '4.4.7')}Diagnostic-Code: smtp; 550 5.1.1 No such user\n`;
  assert.deepEqual(summary(dsn(expired)), ['bounce', 'ann@example.net soft unknownUser']);
  const warning = `${daemon}\nThis is only a warning.\n\nann@example.net: host not found\n`;
  assert.deepEqual(summary(warning), ['delay', 'ann@example.net soft unknownDomain']);
});

void test('the text of a DSN supplies a missing diagnostic and the refused command', () => {
  const fields = status('ann', 'failed', '5.0.0');
  assert.equal(summary(dsn(fields, 'ann@example.net: over quota'))[1], 'ann@example.net soft mailboxFull');
  const notice = '<ann@example.net>: 550 No such user (in reply to MAIL\n  FROM command)';
  const refused = dsn(`${fields}Diagnostic-Code: smtp; 550 No such user\n`, notice);
  assert.equal(summary(refused)[1], 'ann@example.net blocked senderRejected');
});

void test('a bounce in plain text or HTML is read per recipient', () => {
  const text =
    'We could not deliver mail from news@example.com.\nann@example.net:\n550 No such user\nbo@example.net:\nMailbox full\n';
  const expected = ['bounce', 'ann@example.net hard unknownUser', 'bo@example.net soft mailboxFull'];
  assert.deepEqual(summary(`${daemon}\n${text}\n${original}`), expected);
  assert.deepEqual(summary(`${daemon}Content-Type: text/html\n\n${text.replaceAll('\n', '<br>')}`), expected);
});

void test('the subject and body of the returned message decide nothing', () => {
  const message = `${daemon}\nDelivery failed.\n  Subject: No such user\n\n--- Original message ---\n${original}`;
  assert.deepEqual(summary(message), ['bounce', 'ann@example.net soft other']);
});

void test('X-Failed-Recipients and status fields in the text name the recipient', () => {
  const declared = `${daemon}X-Failed-Recipients: bo@example.net\n\nNo such user. Ask help@example.net.\n`;
  assert.deepEqual(summary(declared), ['bounce', 'bo@example.net hard unknownUser']);
  assert.deepEqual(summary(`${daemon}\n${status('bo', 'failed', '5.1.2')}`), [
    'bounce',
    'bo@example.net hard unknownDomain',
  ]);
});

void test('an automatic reply is no bounce, whatever it says or quotes', () => {
  const text = '\nYour message could not be delivered to <ann@example.net>: 550 5.1.1 user unknown.\n';
  const replies = [
    `From: ann@example.net\nAuto-Submitted: auto-replied\nSubject: Undeliverable\n${text}`,
    `From: postmaster@example.net\nSubject: Automatic reply: Undeliverable\n${text}`,
    `From: postmaster@example.net\nX-Autoreply: yes\n${text}`,
    `From: postmaster@example.net\nAuto-Submitted: auto-replied\nSubject: Re: Delivery failed\n\nI am out of the office.\n`,
    `From: postmaster@example.net\nAuto-Submitted: auto-replied\nSubject: Re: Delivery failed\n\nWe have opened a ticket.\n`,
    'From: ann@example.net\nSubject: Out of office\n\nBack on Monday.\n',
  ];
  for (const reply of replies) assert.deepEqual(summary(reply), ['autoReply'], reply);
});

void test('a forwarded bounce and a read receipt are no bounces', () => {
  const attached = { 'text/plain': 'Why?', 'message/rfc822': dsn(status('ann', 'failed', '5.1.1')) };
  assert.deepEqual(summary(multipart('From: bo@example.net\n', attached, 'outer')), ['other']);
  assert.deepEqual(summary(multipart(daemon, { 'message/disposition-notification': 'Disposition: displayed' })), [
    'other',
  ]);
});

void test('an ARF report gives the return path in its original case', () => {
  const fields =
    'Feedback-Type: Abuse\nUser-Agent: Loop/1\nOriginal-Mail-From: <Signed-2@example.com>\nOriginal-Rcpt-To: bo@example.net';
  assert.deepEqual(parse(arf(fields)), {
    kind: 'complaint',
    feedbackType: 'abuse',
    userAgent: 'Loop/1',
    recipients: ['bo@example.net'],
    original: { messageId: '<m1@example.com>', returnPaths: ['Signed-2@example.com', 'Signed-1@example.com'] },
  });
});

void test('feedback that is no complaint is ignored', () => {
  for (const type of ['not-spam', 'auth-failure']) assert.deepEqual(summary(arf(`Feedback-Type: ${type}`)), ['other']);
});

void test('a complaint from Outlook.com needs no feedback part', () => {
  const parts = { 'message/rfc822': `X-HmXmrOriginalRecipient: bo@example.net\n${original}` };
  assert.deepEqual(summary(multipart('From: staff@hotmail.com\n', parts)), ['complaint']);
  assert.deepEqual(summary(multipart('From: bo@example.net\n', parts)), ['other']);
});

void test('recipients and texts are bounded', () => {
  const many = Array.from(
    { length: 150 },
    (_, i) => `${status(`u${i}`, 'failed', '5.1.1')}Diagnostic-Code: ${'x\0'.repeat(200)}\n`,
  );
  const report = parse(dsn(many.join('\n')));
  assert.ok(report.kind === 'bounce');
  assert.equal(report.recipients.length, 100);
  assert.ok(report.recipients.every(({ text }) => text.length <= 300 && !text.includes('\0')));
});

void test('a damaged report never throws, and a bounce always has a recipient', () => {
  const samples = [
    dsn(status('ann', 'failed', '5.1.1')),
    arf('Feedback-Type: abuse'),
    `${daemon}\nann@example.net\n${original}`,
  ];
  const damage = fc.tuple(fc.constantFrom(...samples), fc.nat(500), fc.nat(60), fc.string({ unit: 'binary' }));
  fc.assert(
    fc.property(damage, ([text, at, length, inserted]) => {
      const report = parse(text.slice(0, at) + inserted + text.slice(at + length));
      return report.kind !== 'bounce' || report.recipients.length > 0;
    }),
  );
});
