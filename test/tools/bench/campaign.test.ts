// Tier: long
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { addressesOf, SuppressionList } from '../../../bench/campaign/audience.ts';
import { campaignReport } from '../../../bench/campaign/report.ts';
import { Tally } from '../../../bench/campaign/tally.ts';

const list = new SuppressionList(2);
const batch = { first: 100, count: 2, domains: 10 };
const [sent = '', suppressed = ''] = addressesOf(batch);
const newTally = (): Tally => new Tally(batch, { list, hasEvents: true, headerTexts: ['a=rsa-sha256'] });
const mailTo = (address: string, header = 'DKIM-Signature: a=rsa-sha256') => ({ from: '', to: [address], header });

void test('campaign: a batch is complete when every message and event has arrived, however often an event repeats', () => {
  assert.ok(list.text(batch.domains).split('\n').includes(suppressed));
  const tally = newTally();
  tally.addMail(mailTo(sent));
  for (const type of ['accepted', 'accepted', 'delivered']) tally.addEvent(type, sent);
  tally.addEvent('accepted', suppressed);
  assert.equal(tally.missing, 1);
  tally.addEvent('suppressed', suppressed);
  assert.deepEqual([tally.missing, tally.mailsExpected, tally.repeatedEvents, tally.fault], [0, 1, 1, undefined]);
});

void test('campaign: a duplicate, a message to a suppressed address, a missing signature and a bounce are faults', () => {
  const faultOf = (...mails: ReturnType<typeof mailTo>[]): string => {
    const tally = newTally();
    for (const mail of mails) tally.addMail(mail);
    return tally.fault ?? '';
  };
  assert.match(faultOf(mailTo(sent), mailTo(sent)), /twice/);
  assert.match(faultOf(mailTo(suppressed)), /unexpected mail/);
  assert.match(faultOf(mailTo(sent, 'Subject: unsigned')), /has no "a=rsa-sha256"/);
  const tally = newTally();
  tally.addEvent('bounced', sent);
  assert.match(tally.fault ?? '', /unexpected bounced/);
});

void test('campaign: growth and the delay behind a backlog have verdicts, and the ratio to Postfix is only shown', () => {
  const cost = (cpuUsPerMail: number, mailsPerSecond = 100) => ({
    ...{ recipients: 10, rssAnonMib: 1, othersShare: 0, repeatedEvents: 0 },
    ...{ cpuUsPerMail, mailsPerSecond },
  });
  const reportOf = (ours: ReturnType<typeof cost>, delayMs: number, passed: number) =>
    campaignReport({
      servers: [],
      compared: [
        { server: 'ringpost', rounds: [ours] },
        { server: 'postfix', rounds: [cost(3_000)] },
      ],
      steps: [cost(1_000), ours],
      probes: [{ delayMs, passed }],
    });
  const holds = (...args: Parameters<typeof reportOf>): boolean[] =>
    reportOf(...args).verdicts.map((verdict) => verdict.holds);
  assert.deepEqual(reportOf(cost(1_000, 200), 10, 1).tables.at(-1)?.rows, [[3, 2]]);
  assert.deepEqual(holds(cost(1_000, 200), 2_000, 1), [true, true]);
  assert.deepEqual(holds(cost(1_300, 300), 2_001, 1), [false, false]);
  assert.equal(holds(cost(1_000), 10, 0).at(-1), false);
});
