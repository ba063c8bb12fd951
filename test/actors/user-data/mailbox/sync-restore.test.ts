/** What a restore from a backup and quorum recovery do to a mailbox that is filled from another server. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mailbox } from '../../../../actors/user-data/mailbox/mailbox.ts';
import { leaps } from '../../../../actors/user-data/mailbox/messages.ts';
import type { MailboxProtocol, MailboxQuery } from '../../../../actors/user-data/mailbox/protocol.ts';
import { mailboxRestore } from '../../../../actors/user-data/mailbox/restore.ts';
import { type HeadRow, headKey, type FolderRow } from '../../../../actors/user-data/mailbox/rows.ts';
import type { ActorRef, ActorRow, AskOptions } from '../../../../runtime/actor/actor.ts';
import type { RestoredActor } from '../../../../runtime/backup/restore/protocol.ts';
import type { KeyPart } from '../../../../runtime/store/keys.ts';
import { ActorBench } from '../../../support/actor-bench.ts';
import { ImapWorld } from '../../../support/imap-world.ts';
import { sampleMail, sampleRecipient } from '../../../support/mail-samples.ts';
import { inbox, MailboxBench } from '../../../support/mailbox-bench.ts';

type Box = ActorBench<MailboxProtocol>;

const sourceUids = { source: 'old.77', uidValidity: 77, uidNext: 10, highestModSeq: 0 };

function boxOf(rows: Iterable<ActorRow<unknown>>): Box {
  const box: Box = new ActorBench({
    ...mailbox,
    notice(turn) {
      for (const { key, value } of rows) turn.put(key, value);
    },
  });
  box.notify(undefined as never);
  return box;
}

/** @param lostTag the tag of a body that the backup lacks */
async function restored(box: Box, lostTag?: string): Promise<Box> {
  const rows = new Map(box.rows().map((row) => [JSON.stringify(row.key), row]));
  const timers = new Map<string, number>();
  const actor: RestoredActor = {
    key: box.key,
    nowMs: box.nowMs,
    lag: { generations: 1, elapsedMs: 0 },
    queue: { held: 0, heldBefore: 0 },
    isDamaged: lostTag !== undefined,
    isInGap: false,
    get: <T>(key: readonly KeyPart[]) => rows.get(JSON.stringify(key))?.value as T | undefined,
    async *rows<T>(prefix: readonly KeyPart[]) {
      yield* [...rows.values()].filter(({ key }) => prefix.every((part, i) => key[i] === part)) as ActorRow<T>[];
    },
    put: (key, value) => void rows.set(JSON.stringify(key), { key, value }),
    delete: (key) => void rows.delete(JSON.stringify(key)),
    setTimer: (name, dueMs) => void timers.set(name, dueMs),
    keepBody: (_body, tag) => tag !== lostTag,
    unclaimedTags: () => [],
    lost() {},
  };
  await mailboxRestore(() => undefined).actor(actor);
  const result = boxOf(rows.values());
  for (const [name, dueMs] of timers) result.timers.set(name, dueMs);
  return result;
}

function promoted(box: Box): Box {
  const head = box.rows<HeadRow>().find(({ key }) => key[0] === headKey[0])!.value;
  return boxOf(
    box.rows<FolderRow>().map(({ key, value }) => {
      if (key[0] === headKey[0]) return { key, value: leaps.h(head) };
      return { key, value: key[0] === 'f' ? leaps.f(value, () => head) : value };
    }),
  );
}

/** Lets a new folder take over the source's UIDVALIDITY, and returns the UID of a message that is then delivered to it. */
function firstOwnUid(box: Box): number {
  const { folderId } = box.ask({ kind: 'createFolder', name: 'Work', specialUse: null });
  assert.equal(box.ask({ kind: 'adoptUids', folderId, sourceUids }).hasUidValidity, true);
  return box.ask({ kind: 'deliver', message: sampleMail(), recipient: sampleRecipient({ folder: 'Work' }) }).uid;
}

void test('a sync that is repeated after a restore or a quorum recovery reissues no UID of lost mail', async () => {
  const box = new MailboxBench();
  const fromBackup = await restored(box);
  const survivor = promoted(box);
  const lostUid = firstOwnUid(box);
  assert.deepEqual([firstOwnUid(fromBackup) - lostUid, firstOwnUid(survivor) - lostUid], [1_000_000, 1_000_000]);
});

void test('a sync copies a message again that a damaged backup has lost', async () => {
  const messages = [2, 7].map((sourceUid) => ({ sourceUid, message: sampleMail(), flags: [], internalDateMs: 0 }));
  const copy = { kind: 'syncAppend', link: 'l', source: 'old.77', folderId: inbox, messages, again: false } as const;
  const box = new MailboxBench();
  box.ask({ kind: 'adoptUids', folderId: inbox, sourceUids });
  box.ask(copy);
  assert.equal((await restored(box, `${inbox}:7`)).ask(copy).added, 1);
});

void test('a folder that a damaged backup has lost is created again and subscribed', async () => {
  const box = new MailboxBench();
  const { folderId } = box.folder('Archive');
  box.deliver({ folder: 'Archive' });
  const damaged = boxOf(box.rows().filter(({ key }) => key[0] !== 'f' || key[1] !== folderId));
  assert.ok((await restored(damaged, 'none')).query({ kind: 'subscriptions' }).includes('archive'));
});

void test('a MODSEQ from the period that a restore or a quorum recovery has lost forces a full resync', async () => {
  const inboxModSeq = (box: Box): number =>
    box.rows<FolderRow>().find(({ key }) => key[0] === 'f' && key[1] === inbox)!.value.highestModSeq;
  const original = new MailboxBench();
  original.deliverMany(2);
  const recovered = [await restored(original), promoted(original)];
  original.deliverMany(3);
  const since = inboxModSeq(original);
  for (const box of recovered) {
    assert.equal(box.query({ kind: 'vanished', folderId: inbox, since }), null);
    assert.equal(box.query({ kind: 'changes', since, limit: 10 }).isComplete, false);
    assert.ok(inboxModSeq(box) > since);
    assert.deepEqual(box.query({ kind: 'vanished', folderId: inbox, since: inboxModSeq(box) }), []);
  }
});

void test('IMAP reports every message as changed by a restore or a quorum recovery, and only once', async (t) => {
  const world = await ImapWorld.start();
  t.after(() => world.stop());
  const original = new MailboxBench();
  original.deliverMany(2);
  const { uidValidity, highestModSeq } = original.folder('INBOX');
  const lost = highestModSeq + 1;
  const query = world.core.query.bind(world.core);
  for (const box of [await restored(original), promoted(original)]) {
    const client = await world.client((await world.newAccount()).address);
    t.mock.method(world.core, 'query', (ref: ActorRef<MailboxProtocol>, asked: MailboxQuery, options: AskOptions) =>
      ['feed', 'vanished'].includes(asked.kind) ? Promise.resolve(box.query(asked)) : query(ref, asked, options),
    );
    const changes = async (command: string): Promise<string[]> =>
      [...(await client.ask(command)).matchAll(/UID (\d+) .*MODSEQ \((\d+)/g)].map(([, uid, at]) => `${uid} ${at}`);
    const now = box.query({ kind: 'folders' })[0]!.highestModSeq;
    const all = [`1 ${now}`, `2 ${now}`];
    await client.ask('ENABLE QRESYNC');
    // The client saw UID 1 move away in the lost period.
    assert.deepEqual(await changes(`EXAMINE INBOX (QRESYNC (${uidValidity} ${lost} 2))`), all);
    assert.deepEqual(await changes(`UID FETCH 1:* (FLAGS) (CHANGEDSINCE ${lost})`), all);
    assert.deepEqual(await changes(`UID FETCH 1:* (FLAGS) (CHANGEDSINCE ${now})`), []);
  }
});

void test('a restore or a quorum recovery ends the states of JMAP, and a damaged mailbox is prepared again', async () => {
  const box = new MailboxBench();
  box.ask({ kind: 'prepareEmails' });
  box.ask({ kind: 'copy', folderId: 1, uids: box.deliverMany(2), toFolderId: 2 });
  box.ask({ kind: 'setRecords', type: 'identity', ifInState: null, changes: [{ id: 'a', value: 1 }] });
  const { emails, folders, own } = box.query({ kind: 'emailState', viewer: null })!;
  for (const after of [await restored(box), promoted(box), await restored(box, '1:1')]) {
    after.advance(1);
    for (const query of [
      { kind: 'emailEvents', viewer: null, since: emails, limit: 1 },
      { kind: 'emailFolderChanges', viewer: null, since: folders, limit: 1 },
      { kind: 'recordChanges', type: 'identity', since: own!.records.identity, limit: 1 },
    ] as const)
      assert.throws(() => after.query(query), { code: 'cannotCalculateChanges' });
    const { totalEmails } = after.query({
      kind: 'emailList',
      viewer: null,
      folderId: 2,
      isAscending: true,
      after: null,
      limit: 9,
    });
    assert.deepEqual([totalEmails, after.query({ kind: 'summary' }).usedBytes], [2, 2_000]);
  }
});
