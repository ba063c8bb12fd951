/** The meeting mail and the private events of an owner, as an assistant gets them. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { noticeFor, tellAssistants } from '../../../../actors/delivery/scheduling/assistants.ts';
import { runTasks } from '../../../../actors/delivery/scheduling/run-tasks.ts';
import { removeItem, saveItem } from '../../../../actors/delivery/scheduling/save.ts';
import { correspondentDigest, correspondents } from '../../../../actors/inbound/correspondents/protocol.ts';
import type { Handle } from '../../../../actors/user-data/collection-access/home.ts';
import { listItems } from '../../../../actors/user-data/collection-access/items.ts';
import type { User } from '../../../../actors/user-data/collection-access/people.ts';
import { share } from '../../../../actors/user-data/collection-access/sharing.ts';
import { assistanceOf, collectionsOf } from '../../../../actors/user-data/collections/protocol.ts';
import { tryLater } from '../../../../runtime/base/errors.ts';
import { silentLog } from '../../../support/bench-core.ts';
import { adminWorld } from '../../admin/admin-world.ts';
import { officeIn } from '../../user-data/collection-access/office.ts';
import { FilterWorld, options } from '../filter/filter-world.ts';
import { agendaOf, calendar, guest, hour, type Lines, people } from './meetings.ts';

const world = await FilterWorld.open();
await world.admin.json(['set', 'auth.publicUrl', 'https://mail.example.org']);
after(() => world.admin.stop());

const { core, clock, random } = world.admin.context;
const context = { core, clock, random, hostname: 'mx.example.org', options, log: silentLog };

const placeIn = ({ owner, viewer, collection }: Handle, name: string) => ({
  owner: owner.mailboxId,
  viewer,
  collection,
  name,
});
const save = (handle: Handle, name: string, ...lines: Lines) =>
  saveItem(context, { ...placeIn(handle, name), text: calendar(name, [`SUMMARY:${name}`, ...lines]) });
const itemsOf = async (handle: Handle) => (await listItems(context, handle, { after: null, withText: true })).items;

/** Bob assists Ann. */
async function officeWith(flags: string) {
  const office = await officeIn(world.admin);
  const { ann, bob } = office;
  await office.run(`calendar share ann@ bob@ write${flags}`);

  let seen = 0;
  return {
    ...office,
    shared: async () => (await office.foreign(bob))[0]!,
    /** Returns the decoded messages that Bob has got since the last call. */
    async newMail(): Promise<string[]> {
      await world.admin.rest();
      await runTasks(context, ann.mailboxId);
      const sources = (await world.sources(bob.address)).slice(seen);
      seen += sources.length;
      return sources.map((each) => each.replace(/=\r\n|\r\n(?= )/g, '').replaceAll('=3D', '='));
    },
  };
}

const subjectsOf = (messages: readonly string[]): string[] =>
  messages.map((each) => /^Subject: For ann@\S+ (.*?) \(/m.exec(each)?.[1] ?? each);

void test("an assistant is told of a colleague's meeting, and answers only in the owner's calendar", async () => {
  const { ann, bob, cy, calendarOf, shared, newMail } = await officeWith(' --meeting-mail');
  const organisers = await calendarOf(cy);
  await save(organisers, 'Budget', hour('04T10'), people(cy.address, ann.address), 'DESCRIPTION:Click here');
  const [notice, ...more] = await newMail();
  assert.deepEqual(subjectsOf([notice!, ...more]), ['Invitation: Budget']);
  assert.doesNotMatch(notice!, /text\/calendar|VCALENDAR|Click here/);
  assert.deepEqual(await itemsOf(await calendarOf(bob)), []);

  const { searchParams } = new URL(/https:\S+/.exec(notice!)![0]);
  assert.equal(searchParams.get('calendar'), (await shared()).name);
  const text = calendar('Budget', [hour('04T10'), people(cy.address), guest(ann.address, 'ACCEPTED')]);
  await saveItem(context, { ...placeIn(await shared(), searchParams.get('event')!), text, userAddress: bob.address });
  assert.deepEqual(agendaOf((await itemsOf(organisers))[0]!.text, ann.address), ['04T10 ACCEPTED']);

  await save(organisers, 'Budget', hour('04T12'), people(cy.address, ann.address));
  await removeItem(context, placeIn(organisers, 'Budget'));
  assert.deepEqual(subjectsOf(await newMail()), ['Updated invitation: Budget', 'Cancelled: Budget']);
});

void test('an invitation that is sent on request is not called an update', async () => {
  const { ann, cy, calendarOf } = await officeWith('');
  const organisers = await calendarOf(cy);
  const text = calendar('Late', ['SUMMARY:Late', hour('05T10'), people(cy.address, ann.address)]);
  await saveItem(context, { ...placeIn(organisers, 'Late'), text, sendsNoMail: true });
  const forced = text.replace(/^ATTENDEE/gm, 'ATTENDEE;SCHEDULE-FORCE-SEND=REQUEST');
  await saveItem(context, { ...placeIn(organisers, 'Late'), text: forced });
  await world.admin.rest();
  assert.deepEqual((await world.sources(ann.address)).join().match(/^Subject: .*?:/gm), ['Subject: Invitation:']);
});

void test('an assistant is told of answers, but not of a change that sends no mail', async () => {
  const { ann, cy, calendarOf, newMail } = await officeWith(' --meeting-mail');
  await save(await calendarOf(ann), 'Review', hour('04T10'), people(ann.address, cy.address));
  const guests = await calendarOf(cy);
  await removeItem(context, placeIn(guests, (await itemsOf(guests))[0]!.name));
  assert.deepEqual(subjectsOf(await newMail()), ['Declined: Review']);

  const text = calendar('Quiet', [hour('05T10'), people(cy.address, ann.address)]);
  await saveItem(context, { ...placeIn(guests, 'Quiet'), text, sendsNoMail: true });
  assert.deepEqual(await newMail(), []);
});

void test('an assistant is told of mail from outside, also if the calendar does not take the meeting', async () => {
  const { ann, newMail } = await officeWith(' --meeting-mail');
  const far = await officeIn(world.admin);
  const digests = [correspondentDigest(ann.mailboxId, far.ann.address)];
  await core.ask(correspondents.ref(ann.mailboxId), { kind: 'remember', digests }, options);
  const invite = async (from: User, title: string, ...lines: string[]): Promise<string[]> => {
    await save(await far.calendarOf(from), title, hour('04T10'), people(from.address, ann.address), lines);
    return await newMail();
  };

  assert.match((await invite(far.ann, 'Known')).join(), /Invitation: Known.*answer if needed/s);
  assert.match((await invite(far.cy, 'Unknown')).join(), /Invitation: Unknown.*is not in the calendar/s);
  for (const from of [far.ann, far.cy]) assert.deepEqual(await invite(from, 'Secret', 'CLASS:PRIVATE'), []);

  const message = { method: 'CANCEL', sender: far.cy.address, text: calendar('Unfiled', [hour('04T10')]) } as const;
  await tellAssistants(context, ann, 'bare', noticeFor(message, undefined));
  assert.deepEqual(await newMail(), []);
});

for (const sender of ['a colleague', 'a known sender', 'an unknown sender'])
  void test(`the recall of an invitation from ${sender} takes only its own notice, and an undo returns it`, async () => {
    const office = await officeWith(' --meeting-mail');
    const { ann, bob, newMail } = office;
    const home = sender === 'a colleague' ? office : await officeIn(world.admin);
    const digests = sender === 'a known sender' ? [correspondentDigest(ann.mailboxId, home.cy.address)] : [];
    await core.ask(correspondents.ref(ann.mailboxId), { kind: 'remember', digests }, options);
    const invite = async (title: string): Promise<void> => {
      await save(await home.calendarOf(home.cy), title, hour('04T10'), people(home.cy.address, ann.address));
      await newMail();
    };
    await invite('Leak');
    const [{ mailId }] = await world.admin.json(['mailbox', 'list', ann.address]);
    await invite('Other');
    const recall = async (...flags: string[]) => (await world.admin.cli(['mailbox', 'recall', mailId, ...flags])).text;
    const titles = async () =>
      (await world.sources(bob.address)).map((each) => /Invitation:\s+(\w+)/.exec(each)![1]!).sort();

    assert.match(await recall('--dry-run'), /bob@.*notice for the assistant of ann@/);
    assert.deepEqual(await titles(), ['Leak', 'Other']);
    await recall();
    assert.deepEqual(await titles(), ['Other']);
    await recall('--undo');
    assert.deepEqual(await titles(), ['Leak', 'Other']);
  });

void test('a private meeting and its mail reach an assistant only with the right to see it', async () => {
  const { ann, cy, run, calendarOf, shared, newMail } = await officeWith(' --meeting-mail');
  const invite = async (when: string, ...lines: string[]): Promise<string[]> => {
    await save(await calendarOf(cy), 'Merger', hour(when), people(cy.address, ann.address), lines);
    return subjectsOf(await newMail());
  };
  assert.deepEqual(await invite('04T10', 'CLASS:PRIVATE'), []);
  // The owner's copy stays private.
  assert.deepEqual(await invite('04T11'), []);
  assert.doesNotMatch((await itemsOf(await shared()))[0]!.text!, /SUMMARY:Merger/);

  await run('calendar share ann@ bob@ write --meeting-mail --private-events');
  assert.deepEqual(await invite('04T12'), ['Updated invitation: Merger']);
  const trusted = await shared();
  assert.match((await itemsOf(trusted))[0]!.text!, /SUMMARY:Merger/);
  for (const when of ['05T10', '05T11']) await save(trusted, 'Doctor', hour(when), 'CLASS:PRIVATE');

  await run('calendar share ann@ bob@ write');
  await assert.rejects(removeItem(context, placeIn(trusted, 'Doctor')), { code: 'notPermitted' });
  assert.deepEqual(await invite('04T13'), []);
});

void test('a notice comes once, and stops if the assistant hides the calendar or the share ends', async () => {
  const { ann, cy, run, newMail } = await officeWith(' --meeting-mail');
  const message = { method: 'REQUEST', sender: cy.address, text: calendar('a', [hour('04T10')]) };
  const payload = {
    kind: 'tellAssistants',
    uid: 'a',
    message,
    isUpdate: false,
    isPrivate: false,
    calendarName: 'default',
  };
  const storeTask = (id: string) =>
    core.ask(
      collectionsOf(ann.mailboxId),
      { kind: 'write', viewer: 'owner', changes: [], tasks: [{ id, queue: id, payload }] },
      options,
    );

  for (const count of [1, 0]) {
    await storeTask('repeated');
    assert.equal((await newMail()).length, count);
  }
  await run('calendar hide bob@ ann@');
  await storeTask('unwanted');
  assert.deepEqual(await newMail(), []);

  await run('calendar unhide bob@ ann@');
  await storeTask('late');
  await run('calendar unshare ann@ bob@');
  assert.deepEqual(await newMail(), []);
});

void test('a writer whose client saves a private event is told that it now shows only its time', async () => {
  const { bob, shared, newMail } = await officeWith('');
  for (const [name, secrecy, count] of [
    ['a', 'PUBLIC', 0],
    ['b', 'PRIVATE', 1],
    ['c', 'PRIVATE', 0],
  ] as const) {
    const text = calendar(name, [hour('04T10'), `CLASS:${secrecy}`]);
    await saveItem(context, { ...placeIn(await shared(), name), text, userAddress: bob.address });
    assert.equal((await newMail()).filter((each) => each.includes('now see only its time')).length, count, name);
  }
});

void test('the rights are listed, survive a rename and an undelete, and end with the right to write', async () => {
  const { domain, ann, run, cli, calendarOf } = await officeWith(' --meeting-mail --private-events');
  const rights = async (): Promise<string> =>
    (await calendarOf(ann)).grants.flatMap((each) => Object.keys(assistanceOf(each))).join();
  assert.match(String((await cli('calendar list ann@')).out), /\(write, meeting mail, private events\)/);

  await run('account rename bob@ rob@');
  for (const local of ['rob', 'ann']) {
    await run(`account remove ${local}@`);
    if (local === 'rob') assert.equal(await rights(), '');
    await run(`account undelete ${local}@`);
    assert.equal(await rights(), 'getsMail,seesPrivate');
  }

  const change = async (right: 'read' | 'write', assistance = {}): Promise<string> => {
    await share(context, await calendarOf(ann), `rob@${domain}`, right, assistance);
    return await rights();
  };
  assert.equal(await change('write', { seesPrivate: false }), 'getsMail');
  assert.equal(await change('write'), 'getsMail');
  assert.equal(await change('read'), '');
  assert.equal(await change('write', { getsMail: true }), 'getsMail');

  assert.match(JSON.stringify(await run('account secure ann@')), /write, meeting mail/);
  assert.equal(await rights(), '');
});

void test('only one account that may write is an assistant, and only once all nodes are upgraded', async (t) => {
  const { run } = await officeIn(world.admin);
  await run('group create team@');
  for (const rest of ['bob@ read', 'team@ write', '@ write'])
    await assert.rejects(run(`calendar share ann@ ${rest} --meeting-mail`), /Only a person who may change/);

  const older = await adminWorld({
    requireFeature(name) {
      if (name === '0.4.0') throw tryLater('featureOff', 'A node is not upgraded.');
    },
  });
  t.after(() => older.stop());
  const office = await officeIn(older);
  await office.run('calendar share ann@ bob@ write');
  await assert.rejects(office.run('calendar share ann@ bob@ write --private-events'), /not upgraded/);
});
