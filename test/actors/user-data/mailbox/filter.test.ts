/** The mailbox's part of filtering, in virtual time: failed actions, the expiry of marks, the daily limit and removal. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nothingWished } from '../../../../actors/mail/dsn-wishes.ts';
import type { FilterPlan, Onward } from '../../../../actors/mail/filter-plan.ts';
import { packedLengthMax } from '../../../../actors/mail/mime/packed.ts';
import { limits } from '../../../../runtime/base/limits.ts';
import { sampleMail, sampleRecipient } from '../../../support/mail-samples.ts';
import { MailboxBench } from '../../../support/mailbox-bench.ts';

const hourMs = 3_600_000;
const empty = { stores: [], redirects: [], marks: [], problems: [], reply: null, rejection: null, noReply: null };

function deliver(box: MailboxBench, plan: Partial<FilterPlan>, message = sampleMail()): void {
  const filter = { ...empty, script: 'main', sendsPerDayMax: 1, ...plan };
  box.ask({ kind: 'deliver', message, recipient: sampleRecipient({ filter, fingerprint: null }) });
}

const address = 'a@far.example';
const redirect: Onward = {
  address,
  mark: null,
  local: [],
  remote: [{ domain: 'far.example', recipients: [{ address, notify: null, orcpt: null, fingerprint: null }] }],
  outgoing: { prefix: new Uint8Array(0), dsn: nothingWished.dsn, smtpUtf8: false },
};

const marks = (key: string, hours: number, restartsPeriod = false) => ({
  marks: [{ key, periodMs: hours * hourMs, restartsPeriod }],
});

void test('filter: a bad flag keeps the message in INBOX, with the reason in the trace', () => {
  const box = new MailboxBench();
  deliver(box, { stores: [{ folder: 'Archive', creates: false, specialUse: null, flags: ['\\Wrong'] }] });
  assert.deepEqual([box.uids(), box.folder('Archive').messages, box.disagreements()], [[1], 0, []]);
  assert.match(String(box.events.find(({ kind }) => kind === 'filterFailed')?.detail['reason']), /Archive.*Wrong/);
});

void test('filter: marks expire, only :last prolongs one, and no row remains', () => {
  const box = new MailboxBench();
  const recorded = () => box.query({ kind: 'filterMarks', keys: ['fixed', 'last'], fingerprint: null });
  for (let round = 0; round < 2; round++) {
    deliver(box, marks('fixed', 3));
    deliver(box, marks('last', 3, true));
    box.advance(2 * hourMs);
  }
  assert.deepEqual(recorded(), ['last']);
  box.advance(4 * hourMs);
  assert.deepEqual([recorded(), box.rows('mark'), box.rows('markExpiry')], [[], [], []]);
});

void test('filter: the limit on redirects holds for a day', () => {
  const box = new MailboxBench();
  const sent = [0, 23.9, 1.2].map((hours) => {
    box.advance(hours * hourMs);
    deliver(box, { redirects: [redirect] });
    return box.takeTold().length;
  });
  assert.deepEqual([sent, box.uids()], [[1, 0, 1], [1]]);
});

void test('filter: the notices of four wide redirects fit one turn, whatever the header of the message', () => {
  const box = new MailboxBench();
  const sample = sampleMail();
  const header = { ...sample.header, subject: '€'.repeat(998), from: '€'.repeat(998) };
  const wide = { ...redirect, remote: [], local: Array.from({ length: 50 }, () => sampleRecipient()) };
  const redirects = [1, 2, 3, 4].map((n) => ({ ...wide, address: `list${n}@example.org` }));
  deliver(box, { redirects }, { ...sample, header, structure: 'ä'.repeat(packedLengthMax) });
  const told = box.takeTold();
  assert.equal(told.length, 200);
  assert.ok(Buffer.byteLength(JSON.stringify(told)) < limits.turnEntryBytesMax);
});

void test('filter: a redirected TLS report does not keep the stream that exempts it from TLS policies', () => {
  const box = new MailboxBench();
  const envelope = { reversePath: '', submitter: null, tenant: null, stream: 'tls-report', tags: [] };
  deliver(box, { redirects: [redirect] }, { ...sampleMail(), envelope });
  assert.partialDeepStrictEqual(box.takeTold(), [{ notice: { message: { envelope: { stream: null } } } }]);
});

void test('filter: a message without a plan is kept, and the addresses are notified again', () => {
  const box = new MailboxBench();
  box.ask({ kind: 'addAddress', address: 'ann@example.org' });
  box.ask({ kind: 'putScript', name: 'main', source: 'discard;', activates: true });
  box.takeTold();
  assert.equal(box.deliver(), 1);
  assert.deepEqual(
    box.takeTold().map(({ notice }) => notice),
    [{ kind: 'filter', filtered: true, mailboxId: 'box' }],
  );
});

void test('filter: removing the mailbox leaves no script, mark or timer', () => {
  const box = new MailboxBench();
  box.ask({ kind: 'putScript', name: 'main', source: 'discard;', activates: true });
  deliver(box, marks('id', 1));
  box.ask({ kind: 'purge' });
  assert.deepEqual([box.rows(), [...box.timers]], [[], []]);
});

void test('filter: a resend counts towards the limit on redirects, and is kept beyond it', () => {
  const box = new MailboxBench();
  const filter = { ...empty, script: 'main', sendsPerDayMax: 2, redirects: [redirect] };
  const recipient = sampleRecipient({ filter, fingerprint: 'same' });
  const sent = [1, 2, 3, 4].map(() => {
    box.ask({ kind: 'deliver', message: sampleMail(), recipient });
    return box.takeTold().length;
  });
  assert.deepEqual([sent, box.uids()], [[1, 1, 0, 0], [1]]);
});

void test('filter: every recipient of a removed mailbox is traced and bounced', () => {
  const box = new MailboxBench();
  box.ask({ kind: 'purge' });
  const recipient = sampleRecipient({ others: [sampleRecipient({ address: 'old@example.org' })] });
  box.notify({ kind: 'deliver', message: sampleMail(), recipient });
  assert.deepEqual(
    box.events.map(({ kind, detail }) => `${kind} ${detail['address']}`),
    ['failed ann@example.org', 'failed old@example.org'],
  );
  assert.deepEqual(
    box.told.map(({ notice }) => notice['report']),
    ['failure', 'failure'],
  );
});
