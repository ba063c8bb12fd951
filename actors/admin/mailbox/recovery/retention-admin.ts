/** The admin API endpoints for deleted mail that is kept (`mailbox.keepDeleted`). */
import { z } from 'zod';
import { type ErrorData, errorData, OperationError, tryLater } from '../../../../runtime/base/errors.ts';
import { mapBounded } from '../../../../runtime/base/map-bounded.ts';
import { keepDeletedKey, mailboxes } from '../../../user-data/mailbox/protocol.ts';
import { type AdminContext, adminRow } from '../../admin-context.ts';
import { ask, listArgs, listPage, type ListPage, mailboxOf, query, settingOf } from '../../directory.ts';

const pageMessages = 500;
const commandsAtOnceMax = 32;
/** Enough for a million messages. */
const purgeMsMax = 240_000;
export const undeleteBatchMax = 500;

const keptId = z.tuple([z.int().min(0), z.int().min(0), z.int().min(0)]).readonly();

/** `present`: an earlier or concurrent request has added it. */
export type RecoveryOutcome = 'added' | 'present' | ErrorData;

export const outcomeOf = (answer: Promise<{ readonly isAdded: boolean }>): Promise<RecoveryOutcome> =>
  answer.then(({ isAdded }) => (isAdded ? 'added' : 'present'), errorData);

export const mailboxKept = adminRow({
  name: 'mailbox-kept',
  permission: 'mail.read',
  summary: 'List one page of the deleted messages that a mailbox keeps',
  args: z.strictObject({ address: z.string(), after: keptId }),
  async run(context, { address, after }) {
    const mailbox = mailboxes.ref((await mailboxOf(context, address)).mailboxId);
    const keepMs = Number(await settingOf(context, keepDeletedKey));
    return { keepMs, ...(await query(context, mailbox, { kind: 'keptMessages', after, limit: pageMessages })) };
  },
});

export const mailboxIdentities = adminRow({
  name: 'mailbox-identities',
  permission: 'mail.read',
  summary: 'List one page of the ids of the messages in a mailbox',
  args: z.strictObject({ address: z.string(), since: z.int().min(0) }),
  async run(context, { address, since }) {
    const mailbox = mailboxes.ref((await mailboxOf(context, address)).mailboxId);
    return await query(context, mailbox, { kind: 'identities', since, limit: pageMessages });
  },
});

export const mailboxUndelete = adminRow({
  name: 'mailbox-undelete',
  permission: 'mail.write',
  summary: 'Bring back deleted messages',
  args: z.strictObject({
    address: z.string(),
    ids: z.array(keptId).max(undeleteBatchMax),
    into: z.string().nullable(),
  }),
  auditFields: ['into'],
  async run(context, { address, ids, into }) {
    const mailbox = mailboxes.ref((await mailboxOf(context, address)).mailboxId);
    return await mapBounded(ids, commandsAtOnceMax, (id) =>
      outcomeOf(ask(context, mailbox, { kind: 'undelete', id, into })),
    );
  },
});

export const mailboxPurgeDeleted = adminRow({
  name: 'mailbox-purge-deleted',
  permission: 'mail.write',
  summary: 'Permanently remove the deleted messages that are kept',
  /** Without an address, it covers one page of all mailboxes. */
  args: z.strictObject({ address: z.string().nullable(), after: listArgs.shape.after }),
  async run(context, { address, after }) {
    const { ids, next } =
      address === null
        ? await mailboxPage(context, after)
        : { ids: [(await mailboxOf(context, address)).mailboxId], next: null };
    const purged = await mapBounded(ids, commandsAtOnceMax, (id) =>
      ask(context, mailboxes.ref(id), { kind: 'purgeKept' }, purgeMsMax),
    );
    return { purged, next };
  },
});

async function mailboxPage(context: AdminContext, after: ListPage['next']) {
  const { entries, next } = await listPage(context, { domain: null, after, limit: 500 });
  return { ids: entries.flatMap(({ type, mailboxId }) => (type === 'account' && mailboxId ? [mailboxId] : [])), next };
}

/** Sends the current `mailbox.keepDeleted` to every mailbox. An unavailable mailbox does not stop the others. */
export async function applyRetention(context: AdminContext): Promise<void> {
  const failures: ErrorData[] = [];
  let after: ListPage['next'] = null;
  do {
    const { ids, next }: Awaited<ReturnType<typeof mailboxPage>> = await mailboxPage(context, after);
    const keepMs = Number(await settingOf(context, keepDeletedKey));
    await mapBounded(ids, commandsAtOnceMax, (id) =>
      ask(context, mailboxes.ref(id), { kind: 'setRetention', keepMs }).catch((error: unknown) => {
        // An older leader has no kept mail.
        if (error instanceof OperationError && error.code === 'unknownCommand') return;
        failures.push(errorData(error));
      }),
    );
    after = next;
  } while (after !== null);
  if (failures.length === 0) return;
  throw tryLater('retentionNotApplied', {
    problem: `${keepDeletedKey} is changed, but ${failures.length} mailboxes still use the previous value for mail that they already keep: ${failures[0]!.text}`,
    fix: 'repeat the command when "ringpost status" reports no problem.',
  });
}
