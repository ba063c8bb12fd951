/** A meeting and its text reach neither removed guests nor those whom a rule protects, and no record hides it from a guest. */
// Tier: heavy
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { answerInvitation } from '../../../../actors/delivery/scheduling/answer.ts';
import { Meeting } from '../../../../actors/delivery/scheduling/meeting.ts';
import { runTasks } from '../../../../actors/delivery/scheduling/run-tasks.ts';
import { removeItem } from '../../../../actors/delivery/scheduling/save.ts';
import { copyOf, putOf, write } from '../../../../actors/delivery/scheduling/stored.ts';
import { refused } from '../../../../runtime/base/errors.ts';
import { clusterPort } from '../../../../runtime/node/cluster-port.ts';
import { runPosts } from '../fan-out/run-posts.ts';
import { type Account, openCalendarWorld } from './calendar-world.ts';
import { daily, guest, hour, people, time } from './meetings.ts';

const { agenda, append, context, invite, mailCount, placeOf, reply, run, save, textOf, trio, world } =
  await openCalendarWorld();

/** Delivers the mail that is on its way, and applies it. */
async function settled(who: Account): Promise<string[]> {
  await runPosts(context);
  await runTasks(context, who.mailboxId);
  return await agenda(who);
}

const without = async (organiser: Account, { address }: Account): Promise<string> =>
  (await textOf(organiser)).replace(new RegExp(`ATTENDEE.*:mailto:${address}\r\n`), '');

void test("a guest's client forwards nothing to a removed guest, and no cancelled meeting", async () => {
  const [ann, bob, cy] = await trio();
  const [dee] = await trio();
  await save(ann, [[hour('04T10'), invite(ann, bob, cy)]]);
  await save(ann, [], { text: await without(ann, cy) });
  await append(bob, guest(cy.address));
  await removeItem(context, await placeOf(ann));
  await append(bob, guest(dee.address));
  assert.deepEqual({ cy: await mailCount(cy), dee: await mailCount(dee) }, { cy: 2, dee: 0 });
});

void test('a reply with many guesses of the title adds no guest', async () => {
  const [ann, bob, cy] = await trio();
  await save(ann, [[hour('04T10'), 'SUMMARY:Review', invite(ann, bob)]]);
  await save(cy, [[hour('04T10'), 'SUMMARY:Lunch Review Budget', people(ann.address), guest(cy.address, 'ACCEPTED')]]);
  assert.deepEqual([...Meeting.of(await textOf(ann)).attendees.keys()], [bob.address]);
});

void test('a note in a copy of 0.3.0, which has no record of it, is in no reply to a colleague', async () => {
  const [ann, bob, cy] = await trio();
  await save(ann, [[hour('04T10'), 'SUMMARY:Offer', invite(ann, bob, cy)]]);
  for (const [who, title] of [
    [bob, 'Offer (dull)'],
    [cy, 'dull'],
  ] as const) {
    const copy = (await copyOf(context, who.mailboxId, 'm'))!;
    const text = copy.meeting.text.replace('Offer', title);
    await write(context, who.mailboxId, { changes: [putOf(copy, { text }, false)] });
    await reply(who, 'DECLINED');
  }

  assert.deepEqual(
    (await world.messages(ann.address)).map(({ header }) => header.subject?.replace(/ \(Mon.*/, '')),
    ['Declined: Offer', 'Declined: (no title)'],
  );
});

void test("a rule on a group's address stops the event for its members, until the release", async () => {
  const [ann, bob] = await trio();
  await run(`group create board@example.org ${bob.address}`);
  await run('rule add board --to board@example.org --quarantine');
  await save(ann, [[hour('04T10'), people(ann.address, 'board@example.org')]]);
  assert.deepEqual([await settled(bob), await mailCount(bob)], [[], 0]);

  const held: any = await run('quarantine list');
  await run(`quarantine release ${(held.messages ?? held)[0].id}`);
  assert.deepEqual([await settled(bob), await mailCount(bob)], [['04T10 NEEDS-ACTION'], 1]);
});

void test('the cancellation of one date arrives although a rule rejects its message', async () => {
  const [ann, bob] = await trio();
  await save(ann, [[hour('04T10'), daily, invite(ann, bob)]]);
  await run(`rule add wall --from ${ann.address} --reject No`);
  await append(ann, time('EXDATE', '05T10'));
  assert.deepEqual(await agenda(bob), ['04T10 NEEDS-ACTION', '06T10 NEEDS-ACTION']);
});

void test('a guest who is replaced by their group or list keeps the meeting, and can answer', async () => {
  let count = 0;
  for (const kind of ['', ' --list --posting anyone'])
    for (const isOneSave of [true, false]) {
      const [ann, bob] = await trio();
      const group = `team${++count}@example.org`;
      await run(`group create ${group}${kind} ${bob.address}`);
      await save(ann, [[hour('04T10'), invite(ann, bob)]]);
      if (!isOneSave) await save(ann, [], { text: await without(ann, bob) });
      await save(ann, [], { text: (await without(ann, bob)).replace('END:VEVENT', `${guest(group)}\r\nEND:VEVENT`) });
      assert.deepEqual(await settled(bob), ['04T10 NEEDS-ACTION'], group);

      await reply(bob, 'ACCEPTED');
      assert.deepEqual(await agenda(ann, bob), ['04T10 ACCEPTED'], group);
    }
});

void test("beside a node of 0.3.0, no item names a removed guest, and a group's mail does not bring them back", async (t) => {
  const [ann, bob, cy] = await trio();
  await run(`group create crew@example.org ${bob.address} ${cy.address}`);
  t.mock.method(clusterPort.requireFeature, 'call', (_core: unknown, name: string) =>
    name === '0.4.0' ? Promise.reject(refused('featureOff', 'n2 runs 0.3.0.')) : Promise.resolve(),
  );
  await save(ann, [[hour('04T10'), people(ann.address, 'crew@example.org')]]);
  await save(ann, [], { text: await without(ann, cy) });
  await append(ann, 'LOCATION:Roof');

  assert.ok(!(await textOf(ann)).includes(cy.address));
  assert.deepEqual([await settled(bob), await settled(cy)], [['04T10 NEEDS-ACTION'], ['04T10 CANCELLED']]);
});

async function acceptLastMessage(who: Account): Promise<void> {
  const source = (await world.sources(who.address)).at(-1)!;
  const text = Buffer.from(/text\/calendar.*?\r\n\r\n([^-]*)/s.exec(source)![1]!, 'base64').toString();
  await answerInvitation(context, { account: who, text, address: who.address, answer: 'ACCEPTED' });
}

void test('a guest gets a deleted meeting or date back by accepting its message', async () => {
  const [ann, bob] = await trio();
  const series = [hour('04T10'), daily, invite(ann, bob)];
  await save(ann, [series]);
  await removeItem(context, await placeOf(bob));
  await acceptLastMessage(bob);

  await save(ann, [series, [time('RECURRENCE-ID', '05T10'), hour('05T12'), invite(ann, bob)]]);
  const copy = Meeting.of(await textOf(bob));
  await save(bob, [], { text: copy.without([...copy.series.overrides.keys()]).text });
  await acceptLastMessage(bob);

  const all = ['04T10 ACCEPTED', '05T12 ACCEPTED', '06T10 ACCEPTED'];
  assert.deepEqual([await agenda(bob), await agenda(ann, bob)], [all, all]);
});

void test('a guest who has deleted their only date has not declined the next one', async () => {
  const [ann, bob] = await trio();
  const series = [hour('04T10'), daily, invite(ann)];
  const single = (when: string) => [time('RECURRENCE-ID', when), hour(when), invite(ann, bob)];
  await save(ann, [series, single('05T10')]);
  await removeItem(context, await placeOf(bob));
  await save(ann, [series, single('05T10'), single('06T10')]);
  assert.equal((await agenda(bob)).at(-1), '06T10 NEEDS-ACTION');
  assert.deepEqual((await agenda(ann, bob)).slice(1), ['05T10 DECLINED', '06T10 NEEDS-ACTION']);
});
