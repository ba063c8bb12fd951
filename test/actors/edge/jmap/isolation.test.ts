/**
 * No method reveals another account or an unshared folder. Bob may use Ann's folder Team, and Cy has no rights at all.
 *
 * Each call names Ann's hidden records, and must be answered exactly like a call that names records which do not exist.
 */
// Tier: heavy
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { mailboxIdOf } from '../../../../actors/edge/jmap/accounts.ts';
import { readBlob, uploadBlob } from '../../../../actors/edge/jmap/blobs.ts';
import { singleCall } from '../../../../actors/edge/jmap/request.ts';
import { loadJmapMethods } from '../../../../app/jmap-methods.ts';
import { book, calendarsOf, card } from '../../people/calendars/support.ts';
import { type JmapUser, type JmapWorld, jmapWorld, sampleMessage } from './jmap-world.ts';

const secret = 'topsecret';
const link = { isAbandoned: () => false, confirm: () => Promise.resolve() };

type Ids = Record<
  | 'email'
  | 'thread'
  | 'contact'
  | 'deletedItem'
  | 'event'
  | 'folder'
  | 'blob'
  | 'part'
  | 'upload'
  | 'identity'
  | 'submission'
  | 'script'
  | 'scriptBlob'
  | 'deleted',
  string
>;

let world: JmapWorld;
let cy: JmapUser;
let hidden: Ids;
let shared: { folder: string; email: string; thread: string };
let states: Record<string, string>;

const folderForViewer = async (name: string): Promise<string> =>
  mailboxIdOf({ viewer: '', mailboxId: world.ann.caller.facts.mailboxId } as any, await world.ann.folderId(name));

before(async () => {
  world = await jmapWorld();
  await world.admin.json(['set', 'mailbox.keepDeleted', '1d']);
  cy = await world.addUser('cy@example.org');
  const { ann, bob } = world;
  const appendSecret = (id: string, folder: string) =>
    ann.append(sampleMessage({ Subject: secret, 'Message-ID': `<${id}@x>` }, secret), { folder, flags: [secret] });
  const email = await appendSecret('alone', `Team/${secret}`);
  const first = await ann.append(sampleMessage({ 'Message-ID': '<first@x>' }), { folder: 'Team', flags: ['\\Seen'] });
  await ann.share(bob, 'lrswipkxte', 'Team');
  const {
    list: [{ blobId, textBody }],
  } = await ann.call('Email/get', { ids: [email.emailId], properties: ['blobId', 'textBody'] });
  const call = singleCall(world.services, ann.caller, link);
  const upload = async (text: string) =>
    (await uploadBlob(call, await call.account(ann.accountId), Buffer.from(text), 'text/plain')).blobId;
  const identity = (await ann.call('Identity/get')).list[0].id;
  const script = (
    await ann.call('SieveScript/set', { create: { a: { name: secret, blobId: await upload(`# ${secret}\r\nkeep;`) } } })
  ).created.a;
  const draft = await ann.append(sampleMessage({ From: 'ann@example.org', Subject: secret }), { folder: 'Drafts' });
  const sent = await ann.call('EmailSubmission/set', {
    create: { a: { identityId: identity, emailId: draft.emailId } },
  });
  const fields = [{ before: null, after: { type: 'nickname', label: '', values: [secret] } }];
  await ann.call('VacationResponse/set', { update: { singleton: { subject: secret, textBody: secret } } });
  await ann.call('Preferences/set', { addRemoteSenders: [`${secret}@example.net`] });
  const { folderId, uid } = await appendSecret('deleted', 'Team');
  await world.core.ask(ann.ref, { kind: 'expunge', folderId, uids: [uid], keepMs: 86_400_000 }, ann.options);
  await world.admin.json(['domain', 'add', 'example.com']);
  await world.admin.json(['account', 'add', `${secret}@example.com`]);
  const time = { start: '2027-03-01', end: '2027-03-02', timeZone: null, isAllDay: true };
  const event = { action: 'create', collectionId: 'default', uid: secret, fields: { title: secret, time } };
  const calendars = await calendarsOf(world.admin.context, 'ann@example.org');
  await calendars.put(card('gone', secret), book);
  await calendars.remove('gone', book);
  hidden = {
    deletedItem: (await ann.call('DeletedItem/query', { type: 'addressBook', text: '', after: null })).list[0].id,
    event: (await ann.call('Event/set', event)).ref.name,
    deleted: (await ann.call('DeletedEmail/query')).list[0].id,
    email: email.emailId,
    thread: email.threadId,
    contact: (await ann.call('Contact/set', { change: { kind: 'create', fields, groups: { [secret]: true } } })).id,
    folder: await folderForViewer(`Team/${secret}`),
    blob: blobId,
    part: textBody[0].blobId,
    upload: await upload(sampleMessage({}, secret)),
    identity,
    submission: sent.created.a.id,
    script: script.id,
    scriptBlob: (await ann.call('SieveScript/get')).list[0].blobId,
  };
  shared = { folder: await folderForViewer('Team'), email: first.emailId, thread: first.threadId };
  const stateOf = async (name: string) =>
    await bob.call(name, { accountId: ann.accountId, ...(name.endsWith('get') && { ids: [] }) });
  states = {
    Email: (await stateOf('Email/get')).state,
    Thread: (await stateOf('Thread/get')).state,
    Mailbox: (await stateOf('Mailbox/get')).state,
    EmailQuery: (await stateOf('Email/query')).queryState,
    MailboxQuery: (await stateOf('Mailbox/query')).queryState,
  };
});
after(() => world.stop());

/** The calls of each method. None may succeed in changing anything. */
function callsWith(ids: Ids, accountId: string, other: string): Record<string, object[]> {
  const blobIds = [ids.blob, ids.part, ids.upload, ids.scriptBlob];
  const mailboxIds = { [shared.folder]: true };
  const each = (create: (blobId: string) => object) =>
    Object.fromEntries(blobIds.map((id, at) => [`c${at}`, create(id)]));
  const filters = [
    null,
    { text: secret },
    { hasKeyword: secret },
    { inMailbox: ids.folder },
    { inMailboxOtherThan: [shared.folder] },
    { someInThreadHaveKeyword: secret },
    { allInThreadHaveKeyword: '$seen' },
    { operator: 'NOT', conditions: [{ inMailbox: ids.folder }] },
    { 'ringpost:query': 'is:unread' },
  ];
  const generic = (type: string, id: string): Record<string, object[]> => ({
    [`${type}/get`]: [{ ids: [id] }, { ids: null }],
    [`${type}/changes`]: [{ sinceState: states[type] ?? '0' }],
    [`${type}/set`]: [{ update: { [id]: {} } }, { destroy: [id] }],
    [`${type}/query`]: [{ calculateTotal: true }, { anchor: id }],
    [`${type}/queryChanges`]: [{ sinceQueryState: states[`${type}Query`] ?? '0', calculateTotal: true }],
  });
  const calls = Object.assign(
    {},
    ...Object.entries({
      Email: ids.email,
      Thread: ids.thread,
      Mailbox: ids.folder,
      Identity: ids.identity,
      EmailSubmission: ids.submission,
      SieveScript: ids.script,
    }).map(([type, id]) => generic(type, id)),
    generic('Quota', 'none'),
  ) as Record<string, object[]>;
  const add = (name: string, ...more: object[]) => (calls[name] ??= []).push(...more);
  add(
    'Email/query',
    ...filters.flatMap((filter) =>
      [true, false].map((collapseThreads) => ({ filter, collapseThreads, calculateTotal: true })),
    ),
  );
  add('Email/set', {
    update: { [shared.email]: { [`mailboxIds/${ids.folder}`]: true }, [ids.email]: { mailboxIds, subject: secret } },
  });
  add('Email/set', {
    create: {
      ...each((blobId) => ({ mailboxIds, attachments: [{ blobId, type: 'a/b' }] })),
      d: { mailboxIds: { [ids.folder]: true } },
    },
  });
  add('Email/import', { emails: each((blobId) => ({ blobId, mailboxIds })) });
  add('Email/parse', { blobIds });
  add('Email/copy', {
    fromAccountId: accountId,
    accountId: other,
    create: { a: { id: ids.email, mailboxIds: { F1: true } } },
  });
  add('Blob/copy', { fromAccountId: accountId, accountId: other, blobIds });
  add('SearchSnippet/get', { filter: { text: secret }, emailIds: [ids.email, shared.email] });
  add('Mailbox/query', { filter: { name: secret } }, { filter: { parentId: ids.folder } });
  add('Mailbox/set', {
    create: { a: { name: 'New', parentId: ids.folder } },
    update: { [shared.folder]: { parentId: ids.folder } },
  });
  add('EmailSubmission/set', { create: { a: { identityId: ids.identity, emailId: ids.email } } });
  add('SieveScript/validate', ...blobIds.map((blobId) => ({ blobId })));
  add('SieveScript/set', { create: each((blobId) => ({ blobId })) });
  add('VacationResponse/get', {});
  add('VacationResponse/set', { update: { other: {} } });
  add('PushSubscription/get', { accountId: undefined });
  add('PushSubscription/set', { accountId: undefined, destroy: [ids.submission] });
  add('Contact/query', { text: 'top' }, { collectionIds: ['default'] });
  add('Contact/get', { ids: [ids.contact] });
  add('Contact/groups', {});
  add('Contact/duplicates', {});
  add('Contact/set', { change: { kind: 'destroy', id: ids.contact } });
  const ref = { collectionId: 'default', name: ids.event, recurrenceId: null };
  add('Collection/get', { type: 'calendar' });
  add('Event/query', { start: '2027-03-01', end: '2027-03-02', timeZone: 'UTC' });
  add('Event/search', { text: 'top', timeZone: 'UTC' });
  add('Event/get', { ref, timeZone: 'UTC' });
  add('Event/set', { action: 'remove', ref, scope: 'all' });
  const main = { type: 'calendar', id: 'default' };
  const importOptions = { ...main, fileName: 'a.ics', replace: false, dateOrder: null, timeZone: null, after: null };
  for (const verb of ['set', 'share', 'previewRemoval']) add(`Collection/${verb}`, main);
  add('Collection/remove', { ...main, cancelsMeetings: true });
  add('Collection/link', { id: 'default', level: 'none' });
  add('Collection/import', ...blobIds.map((blobId) => ({ ...importOptions, blobId })));
  add('Collection/export', { ...main, after: null, head: '' });
  add('DeletedItem/query', { type: 'addressBook', text: '', after: null });
  add('DeletedItem/recover', { id: ids.deletedItem, after: null });
  add('Collection/subscribe', { url: 'holidays' });
  add('Collection/addBirthdays', { title: '' });
  add('Collection/refresh', { id: 'default' });
  add('Reminder/setZone', { timeZone: 'UTC' });
  add('CorrespondentKey/query', {});
  add('CorrespondentKey/get', { address: 'ann@example.org' });
  add('CorrespondentKey/lookup', { address: 'ann@example.org' });
  add('CorrespondentKey/set', { address: 'ann@example.org', ifVersion: 0, keys: [] });
  add('Preferences/get', {});
  add('Preferences/set', {});
  add('Person/query', { text: 'top' }, { text: 'top@example.com' });
  add('WorkingHours/get', {});
  add('WorkingHours/set', { hours: null });
  add('FreeBusy/query', { emails: ['ann@example.org'], startMs: 0, endMs: 1, timeZone: 'UTC' });
  add('Room/query', {});
  add('Snooze/prepare', {});
  add('SenderAddress/query', { addresses: ['ann@example.org'] });
  add('DeletedEmail/query', {}, { text: secret }, { areDrafts: true });
  add('DeletedEmail/set', { recover: [ids.deleted] });
  add('Delivery/get', { emailId: ids.email }, { emailId: shared.email });
  add('Smime/verify', ...blobIds.map((blobId) => ({ blobId })));
  add('Invitation/parse', ...blobIds.map((blobId) => ({ blobId })));
  const reply = { name: null, email: 'ann@example.org', answer: 'ACCEPTED' };
  add('Invitation/file', ...blobIds.map((blobId) => ({ blobId, reply })));
  const files = blobIds.map((blobId) => ({ blobId, fromAccountId: world.ann.accountId }));
  add('Invitation/status', ...files.map((file) => ({ ...file, timeZone: 'UTC' })));
  add('Invitation/apply', ...files);
  const proposed = { start: '2027-03-01', end: '2027-03-02', timeZone: null, isAllDay: true };
  add('Invitation/propose', ...files.map((file) => ({ ...file, time: proposed, email: 'ann@example.org' })));
  add('Attachment/file', ...files.map((file) => ({ ...file, type: 'calendar' })));
  add('Recipient/query', { text: 'top' });
  add('Sender/query', { text: 'top' }, { text: 'cy' });
  add('PhishingReport/set', { emailId: ids.email });
  add('Unsubscribe/set', { emailId: ids.email });
  add('Core/echo', {});
  return calls;
}

/** Returns the answers by call, in which a placeholder replaces each id that the calls have named. */
async function answers(user: JmapUser, accountId: string, ids: Ids): Promise<Record<string, string>> {
  const calls = callsWith(ids, accountId, accountId === user.accountId ? world.ann.accountId : user.accountId);
  const named = Object.entries(ids).sort((a, b) => b[1].length - a[1].length);
  const all: Record<string, string> = {};
  for (const name of Object.keys(await loadJmapMethods())) {
    assert.ok(calls[name], `${name} is not covered`);
    for (const [at, args] of calls[name].entries()) {
      const text = JSON.stringify(await user.request([name, JSON.parse(JSON.stringify({ accountId, ...args })), 'c']));
      assert.doesNotMatch(text, new RegExp(secret), `${name} ${at}`);
      all[`${name} ${at}`] = named.reduce((rest, [key, id]) => rest.replaceAll(id, `<${key}>`), text);
    }
  }
  return all;
}

/** Ids of the same shape that name nothing. */
function missing(): Ids {
  const changed = Object.entries(hidden).map(([key, id]) => [
    key,
    id.replace(/[0-9a-z](?=[0-9a-z]{8})/g, 'z').replace(/^(.)(.{1,8})$/, '$1999$2'),
  ]);
  return {
    ...Object.fromEntries(changed),
    contact: `${hidden.contact}AA`,
    folder: hidden.folder.replace(/\d+/, '999'),
    deleted: `${hidden.deleted}9`,
  };
}

void test('a hidden record is answered like one that does not exist, in every method and account', async () => {
  for (const user of [world.bob, cy]) {
    for (const accountId of [world.ann.accountId, user.accountId]) {
      // The first call of a type may set it up.
      await answers(user, accountId, missing());
      assert.deepEqual(await answers(user, accountId, hidden), await answers(user, accountId, missing()));
      const call = singleCall(world.services, user.caller, link);
      const account = await call.account(accountId).catch(() => null);
      assert.equal(account === null, user === cy && accountId !== cy.accountId);
      for (const id of account === null ? [] : [hidden.blob, hidden.part, hidden.upload, hidden.scriptBlob])
        assert.equal(await readBlob(call, account!, id), null);
    }
  }
});

void test('changes in hidden folders alter no answer, count or state', async () => {
  const { ann, bob } = world;
  const earlier = await answers(bob, ann.accountId, hidden);
  assert.match(earlier['Email/get 1']!, new RegExp(shared.email));
  const folder = `Team/${secret}`;
  await ann.append(sampleMessage({ References: '<first@x>', Subject: secret }, secret), { folder, flags: [secret] });
  const [team, toFolderId] = [await ann.folderId('Team'), await ann.folderId(folder)];
  const { pairs } = await world.core.ask(ann.ref, { kind: 'copy', folderId: team, uids: [1], toFolderId }, ann.options);
  const uids = [pairs[0]![1]];
  await world.core.ask(
    ann.ref,
    { kind: 'setFlags', folderId: toFolderId, uids, mode: 'replace', flags: [secret], unchangedSince: null },
    ann.options,
  );
  const gone = await ann.append(sampleMessage({}, secret));
  await ann.call('Email/set', { destroy: [gone.emailId], update: { [hidden.email]: { 'keywords/$seen': true } } });
  await ann.call('Mailbox/set', { create: { a: { name: secret } }, update: { F2: { name: `${secret} 2` } } });
  assert.deepEqual(await answers(bob, ann.accountId, hidden), earlier);

  // A visible change makes the server read the feed, which has the hidden changes too.
  const shown = await ann.append(undefined, { folder: 'Team' });
  const known = [shown.emailId, shared.email, ann.caller.facts.mailboxId];
  const later = await answers(bob, ann.accountId, hidden);
  for (const name of ['Email/changes 0', 'Thread/changes 0', 'Email/queryChanges 0']) {
    assert.match(later[name]!, new RegExp(shown.emailId));
    assert.deepEqual(
      later[name]!.match(/[0-9a-z]{26}|<\w+>/g)!.filter((id) => !known.includes(id)),
      [],
      name,
    );
  }
});

void test('a new email joins no hidden thread, and destroying an email leaves its hidden copy', async () => {
  const { ann, bob } = world;
  const { accountId } = ann;
  const create = { a: { mailboxIds: { [shared.folder]: true }, references: ['alone@x'] } };
  const { created, destroyed } = await bob.call('Email/set', { accountId, create, destroy: [shared.email] });
  assert.deepEqual([created.a.threadId, destroyed], [`T${created.a.id}`, [shared.email]]);
  const { list } = await ann.call('Email/get', { ids: [shared.email], properties: ['mailboxIds'] });
  assert.deepEqual(Object.keys(list[0].mailboxIds), [hidden.folder.replace(/-.*/, '')]);
});
