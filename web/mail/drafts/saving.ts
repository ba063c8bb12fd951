/**
 * The steps that keep a draft on the server. Each can be interrupted at any point, and repeated by any tab.
 *
 * A version is destroyed only after its successor is known to exist. Emails never change, so that cannot destroy the edits of
 * another device. A create names the state in which the earlier attempts were looked for, so a delayed attempt fails.
 */
import type { Email, Identity } from '../data/objects.ts';
import { send as words } from '../words/send.ts';
import type { Attachment, Draft } from './draft.ts';
import {
  blobsByKey,
  draftOf,
  draftProperties,
  emailOf,
  finalMessageId,
  includedFiles,
  notesOf,
  type StoredEmail,
  versionMessageId,
  versionProperties,
} from './draft-email.ts';
import {
  call,
  liveSubmission,
  type MethodCall,
  Refusal,
  refusalOf,
  resultOf,
  type Server,
  type Submission,
  submissionCalls,
  type Work,
} from './work.ts';

/** A folder is listed instead of searched, because its index may be missing just after a failover. */
const newestIn = (folderId: string, at: number, limit: number, properties: readonly string[]): MethodCall[] => [
  ['Email/query', { filter: { inMailbox: folderId }, limit }],
  ['Email/get', { '#ids': resultOf(at, 'Email/query', '/ids'), properties }],
];

interface States {
  readonly emailState: string;
  readonly submissionState: string;
}

export function changeFiles(work: Work, changeOf: (file: Attachment) => Partial<Attachment> | null): void {
  const { draft } = work.kept;
  work.change({ draft: { ...draft, attachments: draft.attachments.map((file) => ({ ...file, ...changeOf(file) })) } });
}

/** Makes the email the base. The attachments then refer to its parts, so they outlive their uploads. */
function adopt(
  work: Work,
  id: string,
  revision: number,
  blobs: ReadonlyMap<string, string | null>,
  final: States | null,
): void {
  const { baseId, obsoleteIds, intent } = work.kept;
  changeFiles(work, ({ key }) =>
    blobs.has(key) ? { blobId: blobs.get(key)!, accountId: work.server.accountId } : null,
  );
  const isIntended = intent !== null && final !== null && revision === work.kept.revision;
  work.change({
    baseId: id,
    isBaseSendable: final !== null,
    savedRevision: revision,
    obsoleteIds: baseId === null ? obsoleteIds : [...obsoleteIds, baseId],
    ...(isIntended && { intent: { ...intent, final: { emailId: id, submissionState: final.submissionState } } }),
  });
}

const uploaded = (draft: Draft): readonly Attachment[] => includedFiles(draft).filter(({ blobId }) => blobId !== null);

const blobsOf = (files: readonly Attachment[], { attachments }: StoredEmail): ReadonlyMap<string, string | null> =>
  new Map(files.length === attachments.length ? files.map(({ key }, at) => [key, attachments[at]!.blobId]) : []);

/** Adopts the versions whose replies were lost. Returns true if there were any. */
async function recover(work: Work, states: States): Promise<boolean> {
  const { server } = work;
  const { draft, savedRevision, triedRevision, intent } = work.kept;
  // After a crash of the browser, its storage can be older than the submission.
  const folderIds = [await server.folderId('drafts'), ...(intent === null ? [] : [await server.folderId('sent')])];
  const lists = await call(
    server,
    folderIds.flatMap((id, at) => newestIn(id, 2 * at, 200, ['messageId'])),
  );
  const ids = lists
    .flatMap(({ list = [] }): StoredEmail[] => list)
    .flatMap(({ id, messageId }) => (messageId?.[0]?.includes(draft.id) ? id : []));
  if (ids.length === 0) return false;
  const [{ list }] = await call(server, [['Email/get', { ids, properties: versionProperties }]]);
  const found = (list as StoredEmail[])
    .map((email) => {
      const notes = notesOf(email);
      return { email, notes, revision: notes?.revision ?? Number(/^\w+\.(\d+)@/.exec(email.messageId![0]!)?.[1]) };
    })
    .filter(({ revision }) => revision > savedRevision && revision <= triedRevision)
    .sort((a, b) => a.revision - b.revision);
  for (const { email, notes, revision } of found) {
    const isCurrent = revision === work.kept.revision;
    const blobs = notes === null && isCurrent ? blobsOf(uploaded(work.kept.draft), email) : blobsByKey(email);
    adopt(work, email.id, revision, blobs, notes === null ? states : null);
  }
  return found.length > 0;
}

/**
 * Compares the stored state with the server before a change.
 * @returns `recovered` if the stored state has changed, and `taken` if the base was replaced, sent or deleted elsewhere
 */
export async function compare(work: Work): Promise<States | 'recovered' | 'taken'> {
  const { server } = work;
  const { baseId, isBaseSendable, triedRevision, savedRevision } = work.kept;
  const ids = baseId === null ? [] : [baseId];
  const [emails, submissions, , own] = await call(server, [
    ['Email/get', { ids, properties: ['keywords', 'mailboxIds'] }],
    ['EmailSubmission/get', { ids: [] }],
    ...(isBaseSendable ? submissionCalls({ emailIds: ids }, 2) : []),
  ]);
  const states = { emailState: emails.state, submissionState: submissions.state };
  if (triedRevision > savedRevision && (await recover(work, states))) return 'recovered';
  const [base] = emails.list as Email[];
  const isDraft = base && (base.keywords['$draft'] ?? base.mailboxIds[await server.folderId('drafts')]);
  if (baseId === null || (isDraft && liveSubmission(own?.list ?? []) === undefined)) return states;
  work.change({ baseId: null, isBaseSendable: false });
  return 'taken';
}

/** A blob can only be used in its own account. */
async function copyShared(work: Work, { accountId: fromAccountId, blobId }: Attachment): Promise<void> {
  const gone = ['fromAccountNotFound', 'forbidden'];
  const [result] = await call(work.server, [['Blob/copy', { fromAccountId, blobIds: [blobId] }]], gone);
  const copy = { accountId: work.server.accountId, blobId: result?.copied?.[blobId!] ?? null };
  changeFiles(work, (file) => (file.blobId === blobId ? copy : null));
}

/** Takes the files from the version of another device. The others need a new upload. */
async function replaceBlobs(work: Work, missing: readonly string[]): Promise<void> {
  const [, { list }] = await call(
    work.server,
    newestIn(await work.server.folderId('drafts'), 0, 20, versionProperties),
  );
  const blobs = new Map((list as StoredEmail[]).flatMap((email) => [...blobsByKey(email)]));
  changeFiles(work, ({ key, blobId }) => {
    const other = blobs.get(key) ?? null;
    return missing.includes(blobId!) ? { blobId: other === blobId ? null : other } : null;
  });
}

/**
 * Stores the draft as a new version, or with an intent as the message to send. It may only repair an attachment instead.
 * @param isGuarded false for a mailbox that changes so often that the state never holds
 * @throws {Refusal}
 */
export async function createVersion(work: Work, states: States, isGuarded: boolean): Promise<void> {
  const { server } = work;
  const mailboxIds = { [await server.folderId('drafts')]: true };
  const { draft, revision, intent } = work.kept;
  const files = uploaded(draft);
  if (intent !== null && files.length < includedFiles(draft).length) return;
  const shared = files.find(({ accountId }) => accountId !== server.accountId);
  if (shared !== undefined) return await copyShared(work, shared);
  const email = {
    ...(intent?.given ?? emailOf(draft, files, intent === null ? revision : null)),
    messageId: [intent === null ? versionMessageId(draft) : finalMessageId(draft, revision)],
    // Otherwise the server sets the date.
    ...(intent?.at && { sentAt: intent.at, receivedAt: intent.at }),
    mailboxIds,
    keywords: { $draft: true, $seen: true },
  };
  work.change({ triedRevision: revision });
  const [{ created, notCreated }, { list }] = await call(server, [
    ['Email/set', { ifInState: isGuarded ? states.emailState : null, create: { version: email } }],
    ['Email/get', { ids: ['#version'], properties: ['attachments'] }],
  ]).catch((error: unknown) => {
    const { code, status } = error as { code?: string; status?: number };
    throw code === 'requestTooLarge' || status === 413 ? new Refusal(words.tooLarge) : error;
  });
  if (created !== null)
    return adopt(work, created.version.id, revision, list[0] ? blobsOf(files, list[0]) : new Map(), intent && states);
  if (notCreated.version.type !== 'blobNotFound' || intent?.given) throw refusalOf(notCreated.version);
  await replaceBlobs(work, notCreated.version.notFound);
}

/** A refusal leaves a second draft, which is better than a draft that cannot be sent. */
export async function destroyObsolete(work: Work): Promise<void> {
  await call(work.server, [['Email/set', { destroy: work.kept.obsoleteIds }]]);
  work.change({ obsoleteIds: [] });
}

/** In Trash, the attachments stay available for Undo. */
export async function trashBase({ server, kept: { baseId } }: Work): Promise<void> {
  if (baseId === null) return;
  await call(server, [
    ['Email/set', { update: { [baseId]: { mailboxIds: { [await server.folderId('trash')]: true } } } }],
  ]);
}

/** Returns the draft in an email of any client, and its submission if it was sent or is scheduled. @throws {Refusal} */
export async function readDraft(
  server: Server,
  { accountId, id }: Pick<Email, 'accountId' | 'id'>,
  identities: readonly Identity[],
): Promise<{ readonly draft: Draft; readonly messageId: string; readonly submission: Submission | undefined }> {
  const [{ list }, , submissions, , thread] = await call(
    server,
    [
      ['Email/get', { accountId, ids: [id], properties: [...draftProperties, 'threadId'], fetchAllBodyValues: true }],
      ...submissionCalls({ emailIds: accountId === server.accountId ? [id] : [] }, 1),
      ['Thread/get', { accountId, '#ids': resultOf(0, 'Email/get', '/list/*/threadId') }],
      ['Email/get', { accountId, '#ids': resultOf(3, 'Thread/get', '/list/*/emailIds'), properties: ['messageId'] }],
    ],
    ['requestTooLarge'],
  ).then((results) => [results[0] ?? { list: null }, ...results.slice(1)]);
  const email: StoredEmail | undefined = list?.[0];
  if (list === null || Object.values(email?.bodyValues ?? {}).some(({ isTruncated }) => isTruncated))
    throw new Refusal(words.tooLargeToOpen);
  if (email === undefined) throw new Refusal(words.draftGone);
  if (identities.length === 0) throw new Refusal(words.noIdentity);
  const draft = draftOf(email, accountId, identities);
  const parent = (thread?.list as StoredEmail[] | undefined)?.find(({ messageId }) =>
    draft.inReplyTo.includes(messageId?.[0] ?? ''),
  );
  const original =
    draft.original ?? (parent ? ({ accountId, emailId: parent.id, keyword: '$answered' } as const) : null);
  return {
    draft: { ...draft, original },
    messageId: email.messageId?.[0] ?? '',
    submission: liveSubmission(submissions.list),
  };
}
