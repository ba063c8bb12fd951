/** The deadlines and the advice of settings and retention stay true when a command is repeated or a sweep goes on. */
// Tier: heavy
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { ask } from '../../../../actors/admin/directory.ts';
import { clusterSettings } from '../../../../actors/base/settings/protocol.ts';
import { retention } from '../../../../actors/operations/retention/protocol.ts';
import { sweep } from '../../../../actors/operations/retention/sweep.ts';
import { dayMs, hourMs } from '../../../../runtime/base/durations.ts';
import { ann, bob, type Office, openOffice } from './slip.ts';

const listed = async (office: Office): Promise<any[]> => (await office.call('impact-list', {})).impacts;

async function officeWith(t: TestContext, messages: number): Promise<Office> {
  const office = await openOffice();
  t.after(() => office.world.stop());
  for (let number = 0; number < messages; number++) await office.send(ann, `order ${number}`);
  return office;
}

void test('a repeated setting names the rest of its wait, and never ends its entry', async (t) => {
  const office = await officeWith(t, 0);
  await office.run('set mailbox.keepDeleted 6m');
  await office.pass(23 * hourMs);
  assert.match(await office.run('set mailbox.keepDeleted 6m'), /after (1 hour|5\d minutes)\..*within \1,/);

  const args = { key: 'mailbox.keepDeleted', value: '6m' };
  await ask(office.context, clusterSettings, { kind: 'set', ...args });
  await office.call('settings-set', args);
  assert.equal((await listed(office)).length, 1);
});

void test('the deadline of a policy is that of the first mail to go, and skipping its wait counts that mail', async (t) => {
  const office = await officeWith(t, 10);
  const line = 'retention set all --delete-after 2d';
  await office.pass(2 * dayMs);
  await office.send(ann, 'new');
  assert.match(await office.run(`${line} --yes`), /undo it within 1 day,/);

  await office.pass(23 * hourMs);
  assert.match(await office.run(`${line} --yes`), /Starting in (1 hour|5\d minutes),.*within \1,/);
  assert.match(await office.run(`${line} --now --dry-run`), /This deletes 10 messages/);
});

for (const keep of ['none', '14d']) {
  void test(`the advice of resume brings back just what the policy took, with keepDeleted ${keep}`, async (t) => {
    const office = await officeWith(t, 1);
    await office.run(`set mailbox.keepDeleted ${keep} --now`);
    await office.run('retention set all --delete-after 7d');
    await office.pass(7 * dayMs);
    await office.send(bob, 'unwanted');
    await office.emptyInbox(bob);

    const [, undelete] = /"ringpost (mailbox undelete [^"]+)"/.exec(await office.run('retention resume --yes'))!;
    await sweep({ ...office.context, isRunning: () => true, deleted() {}, failed() {} });
    assert.deepEqual(await office.subjects(ann), []);
    await office.run(undelete!);
    assert.deepEqual([await office.subjects(ann), await office.subjects(bob)], [['order 0'], []]);
  });
}

void test('a mass keeps its entry from mailbox to mailbox, and its deadline when it grows', async (t) => {
  const office = await officeWith(t, 0);
  const entryAfter = async (messages: number): Promise<any> => {
    await ask(office.context, retention, { kind: 'mass', messages });
    await office.pass(hourMs);
    return (await listed(office))[0];
  };
  const first = await entryAfter(100);
  assert.deepEqual(await entryAfter(100), first);

  const { by, counts, untilMs } = await entryAfter(800);
  assert.deepEqual([by, counts.now, untilMs < first.untilMs + hourMs], ['retention', 1000, true]);
});
