/** Email/set, Email/changes and threads, beside the commands of IMAP. */
// Tier: heavy
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { type JmapUser, type JmapWorld, jmapWorld, sampleMessage } from './jmap-world.ts';

let world: JmapWorld;
let users = 0;
before(async () => void (world = await jmapWorld()));
after(() => world.stop());

const newUser = () => world.addUser(`user${++users}@example.org`);
const imapFlags = async (user: JmapUser, folderId: number) =>
  (await world.core.query(user.ref, { kind: 'messages', folderId, afterUid: 0, limit: 100 }, user.options)).map(
    ({ flags }) => flags,
  );
const changesOf = async (user: JmapUser, type: string, sinceState: string) => {
  const { created, updated, destroyed } = await user.call(`${type}/changes`, { sinceState });
  return { created, updated, destroyed };
};

void test('keywords and mailboxes reach every copy, and IMAP sees them', async () => {
  const user = await newUser();
  const { emailId: id } = await user.append(undefined, { flags: ['Work'] });
  await user.call('Email/set', { update: { [id]: { 'mailboxIds/F2': true } } });
  await user.call('Email/set', {
    update: { [id]: { 'keywords/$seen': true, 'keywords/work': null, 'keywords/a~1b': true } },
  });
  for (const folderId of [1, 2]) assert.deepEqual(await imapFlags(user, folderId), [['\\Seen', 'a/b']]);
  await world.core.ask(
    user.ref,
    { kind: 'setFlags', folderId: 2, uids: [1], mode: 'replace', flags: ['\\Flagged'], unchangedSince: null },
    user.options,
  );
  const { list } = await user.call('Email/get', { ids: [id], properties: ['keywords', 'mailboxIds'] });
  assert.deepEqual(list, [{ id, keywords: { $flagged: true, 'a/b': true }, mailboxIds: { F1: true, F2: true } }]);
});

void test('false removes a keyword, but no mailbox', async () => {
  const user = await newUser();
  const { emailId: id } = await user.append(undefined, { flags: ['\\Seen'] });
  await user.call('Email/set', { update: { [id]: { 'keywords/$seen': false, 'mailboxIds/F2': true } } });
  const { notUpdated } = await user.call('Email/set', { update: { [id]: { 'mailboxIds/F1': false } } });
  assert.deepEqual([await imapFlags(user, 1), notUpdated[id].type], [[[]], 'invalidProperties']);
});

void test('a refused patch changes nothing of its email, and does not stop the others', async () => {
  const user = await newUser();
  const seen = { 'keywords/$seen': true };
  const patches = [
    [{ ...seen, mailboxIds: {} }, 'invalidProperties'],
    [{ ...seen, 'mailboxIds/F99': true }, 'invalidProperties'],
    [{ ...seen, 'keywords/a b': true }, 'invalidProperties'],
    [{ ...seen, 'keywords/x': 0 }, 'invalidProperties'],
    [{ ...seen, subject: 'Other' }, 'invalidProperties'],
    [{ ...seen, keywords: {} }, 'invalidPatch'],
    [{ keywords: Object.fromEntries(Array.from({ length: 101 }, (_, i) => [`k${i}`, true])) }, 'tooManyKeywords'],
    [{ ...seen, subject: 'Test' }, undefined],
  ] as const;
  const ids: string[] = [];
  for (const _ of patches) ids.push((await user.append()).emailId);
  const { notUpdated } = await user.call('Email/set', {
    update: Object.fromEntries(ids.map((id, at) => [id, patches[at]![0]])),
  });
  assert.deepEqual(
    ids.map((id) => notUpdated[id]?.type),
    patches.map(([, type]) => type),
  );
  assert.deepEqual(
    (await imapFlags(user, 1)).map((flags) => flags.length),
    [0, 0, 0, 0, 0, 0, 0, 1],
  );
});

void test('ifInState guards a call of several turns, whose states span all of them', async () => {
  const user = await newUser();
  const destroy = (await Promise.all(Array.from({ length: 60 }, () => user.append()))).map(({ emailId }) => emailId);
  const { state } = await user.call('Email/get', { ids: [] });
  assert.equal(await user.error('Email/set', { ifInState: `${state}0`, destroy }), 'stateMismatch');
  const { oldState, newState, destroyed } = await user.call('Email/set', { ifInState: state, destroy });
  assert.deepEqual(
    [oldState, newState, destroyed],
    [state, (await user.call('Email/get', { ids: [] })).state, destroy],
  );
});

void test('a move is an update, \\Deleted hides an email, and a thread changes only with its emails', async () => {
  const user = await newUser();
  const first = await user.append(sampleMessage({ 'Message-ID': '<a@x>' }), { atMs: 2_000 });
  const other = await user.append();
  const { state } = await user.call('Email/get', { ids: [] });
  await world.core.ask(user.ref, { kind: 'move', folderId: 1, uids: [first.uid], toFolderId: 2 }, user.options);
  await user.call('Email/set', { destroy: [(await user.append()).emailId] });
  assert.deepEqual(await changesOf(user, 'Email', state), { created: [], updated: [first.emailId], destroyed: [] });
  assert.deepEqual(await changesOf(user, 'Thread', state), { created: [], updated: [], destroyed: [] });
  const reply = await user.append(sampleMessage({ References: '<a@x>' }), { atMs: 1_000 });
  await world.core.ask(
    user.ref,
    { kind: 'setFlags', folderId: 1, uids: [other.uid], mode: 'add', flags: ['\\Deleted'], unchangedSince: null },
    user.options,
  );
  assert.deepEqual(await changesOf(user, 'Email', state), {
    created: [reply.emailId],
    updated: [first.emailId],
    destroyed: [other.emailId],
  });
  assert.deepEqual(await changesOf(user, 'Thread', state), {
    created: [],
    updated: [first.threadId],
    destroyed: [other.threadId],
  });
  const { list, notFound } = await user.call('Thread/get', { ids: [first.threadId, other.threadId] });
  assert.deepEqual(
    [list, notFound],
    [[{ id: first.threadId, emailIds: [reply.emailId, first.emailId] }], [other.threadId]],
  );
});

void test('a thread is updated by a reply that has appeared and disappeared since the state', async () => {
  const user = await newUser();
  const { threadId } = await user.append(sampleMessage({ 'Message-ID': '<a@x>' }));
  const { state } = await user.call('Thread/get', { ids: [] });
  const expected = { created: [], updated: [threadId], destroyed: [] };
  const uids = [(await user.append(sampleMessage({ References: '<a@x>' }))).uid];

  await world.core.ask(
    user.ref,
    { kind: 'setFlags', folderId: 1, uids, mode: 'add', flags: ['\\Deleted'], unchangedSince: null },
    user.options,
  );
  assert.deepEqual(await changesOf(user, 'Thread', state), expected);

  await world.core.ask(user.ref, { kind: 'expunge', folderId: 1, uids, keepMs: 0 }, user.options);
  assert.deepEqual(await changesOf(user, 'Thread', state), expected);
});

void test('another account needs the right for each change', async () => {
  const [owner, user] = [await newUser(), await newUser()];
  const { emailId: id } = await owner.append();
  const sent = `mailboxIds/F2-${owner.caller.facts.mailboxId}`;
  const changes = {
    s: { update: { [id]: { 'keywords/$seen': true } } },
    w: { update: { [id]: { 'keywords/$flagged': true } } },
    i: { update: { [id]: { [sent]: true } } },
    e: { destroy: [id] },
  };
  for (const [right, change] of Object.entries(changes)) {
    await owner.share(user, 'lrswite'.replace(right, ''));
    const refused = await user.call('Email/set', { accountId: owner.accountId, ...change });
    assert.equal((refused.notUpdated ?? refused.notDestroyed)[id].type, 'forbidden', right);
    await owner.share(user, 'lrswite');
    assert.equal(
      await user.error('Email/changes', { accountId: owner.accountId, sinceState: refused.newState }),
      'cannotCalculateChanges',
    );
    const done = await user.call('Email/set', { accountId: owner.accountId, ...change });
    assert.deepEqual([done.notUpdated, done.notDestroyed], [null, null]);
  }
  await owner.share(user, 'lr');
  assert.equal(await user.error('Email/set', { accountId: owner.accountId, destroy: [id] }), 'accountReadOnly');
});
