/** The admin API endpoints through which `mailbox restore` writes what it read from a backup. Each is safe to repeat. */
import { hash } from 'node:crypto';
import { z } from 'zod';
import { accounts, isArgon2id } from '../../../directory/account/protocol.ts';
import { parseAddress } from '../../../mail/address.ts';
import { headerFacts } from '../../../mail/header-facts.ts';
import { packedStructureOf } from '../../../mail/mime/packed.ts';
import { mailboxes } from '../../../user-data/mailbox/protocol.ts';
import { addAccount, type MadeAccount } from '../../account/account-lifecycle.ts';
import { createAddress } from '../../address/address-admin.ts';
import { type AdminContext, adminRow } from '../../admin-context.ts';
import { ask, domainPolicy, findEntry, mailboxOf, query, requireDomain, targetOf } from '../../directory.ts';
import type { RelayMark } from '../../domain/relayed-accounts.ts';
import { mapBounded } from '../../map-bounded.ts';
import { requireFeature } from '../../require-feature.ts';
import { decodeFrames, type Frame } from '../message-frames.ts';
import { outcomeOf } from './retention-admin.ts';

const commandsAtOnceMax = 64;
export const foldersPerCallMax = 200;

export const mailboxOwner = adminRow({
  name: 'mailbox-owner',
  permission: 'mail.read',
  summary: 'Find the account that an address leads to',
  args: z.strictObject({ address: z.string() }),
  async run(context, args) {
    const address = parseAddress(args.address);
    const target = await targetOf(context, address);
    const facts =
      target?.type === 'mailbox' ? await query(context, accounts.ref(target.accountId), { kind: 'facts' }) : null;
    const account =
      facts?.exists === true
        ? { address: facts.address, mailboxId: facts.mailboxId, accountId: facts.accountId }
        : null;
    return { address: address.normalised, isTaken: target !== null, account };
  },
});

const restoredAccount = z.strictObject({
  address: z.string(),
  displayName: z.string(),
  passwordHash: z.string().nullable(),
  enabled: z.boolean(),
  savesSent: z.boolean(),
  forward: z.strictObject({ targets: z.array(z.string()).readonly(), keepsCopy: z.boolean() }).optional(),
  sendAs: z.array(z.string()).readonly().optional(),
  /** Its mail went to the relay host of its domain. */
  isRelayed: z.boolean().optional(),
  quotaBytes: z.int().min(0),
  aliases: z.array(z.string()).max(500),
  /** The caller restores all folders, so the default ones would only be in the way. */
  withoutDefaultFolders: z.boolean(),
  isDryRun: z.boolean(),
});

export const mailboxRestoreAccount = adminRow({
  name: 'mailbox-restore-account',
  permission: 'account.write',
  summary: 'Create a removed account again',
  args: restoredAccount,
  async run(context, args): Promise<{ readonly aliases: readonly string[] }> {
    const address = parseAddress(args.address);
    const { relay } = await requireDomain(context, address.domain);
    const relayMark = args.isRelayed === true && relay != null ? { relayAs: address.normalised } : {};
    // The entry remains from an interrupted attempt, whose aliases count as free.
    const mailboxId = (await findEntry(context, address))?.mailboxId;
    const aliases: string[] = [];
    for (const alias of args.aliases.map((text) => parseAddress(text))) {
      const target = await targetOf(context, alias);
      const isFree =
        target === null
          ? (await findEntry(context, alias))?.type !== 'account'
          : target.type === 'mailbox' && target.mailboxId === mailboxId;
      if (isFree && (await domainPolicy(context, alias.domain)) !== null) aliases.push(alias.normalised);
    }
    if (args.isDryRun) return { aliases };
    const beforeClaim = (made: MadeAccount): Promise<void> => configure(context, made, { ...args, aliases }, relayMark);
    const isHashImported = args.passwordHash !== null && !isArgon2id(args.passwordHash);
    if (isHashImported) await requireFeature(context, 'importedHashes');
    if (args.forward !== undefined || args.sendAs !== undefined) await requireFeature(context, 'accountChanges');
    await addAccount(context, {
      ...args,
      address,
      isHashImported,
      relayMark,
      keepsOldMail: !args.enabled,
      beforeClaim,
    });
    return { aliases };
  },
});

async function configure(
  context: AdminContext,
  { accountId, mailboxId }: MadeAccount,
  { enabled, savesSent, forward, sendAs, aliases, withoutDefaultFolders }: z.output<typeof restoredAccount>,
  relayMark: RelayMark,
): Promise<void> {
  const mailbox = mailboxes.ref(mailboxId);
  await ask(context, accounts.ref(accountId), { kind: 'setEnabled', enabled });
  await ask(context, accounts.ref(accountId), { kind: 'setSavesSent', savesSent });
  if (sendAs !== undefined)
    await ask(context, accounts.ref(accountId), { kind: 'changeSendAs', grant: sendAs, revoke: [] });
  for (const folder of withoutDefaultFolders ? await query(context, mailbox, { kind: 'folders' }) : []) {
    if (folder.specialUse === null || folder.messages > 0) continue;
    await ask(context, mailbox, { kind: 'deleteFolder', folderId: folder.folderId });
  }
  const target = { type: 'mailbox', mailboxId, accountId, primary: false, ...(forward && { forward }) } as const;
  for (const alias of aliases) await createAddress(context, parseAddress(alias), 'alias', target, relayMark);
}

export const mailboxRestoreFolders = adminRow({
  name: 'mailbox-restore-folders',
  permission: 'mail.write',
  summary: 'Create the missing folders of a restore',
  args: z.strictObject({
    address: z.string(),
    folders: z
      .array(z.strictObject({ name: z.string(), specialUse: z.string().nullable(), isSubscribed: z.boolean() }))
      .max(foldersPerCallMax),
  }),
  async run(context, { address, folders }) {
    const mailbox = mailboxes.ref((await mailboxOf(context, address)).mailboxId);
    return await mapBounded(folders, 1, (folder) =>
      outcomeOf(ask(context, mailbox, { kind: 'restoreFolder', ...folder })),
    );
  },
});

const objectId = z.string().regex(/^[\w-]{1,255}$/);
const restoreHead = z.strictObject({
  folder: z.string(),
  fingerprint: z.string(),
  emailId: objectId,
  threadId: objectId,
  mailId: objectId,
  flags: z.array(z.string()).readonly(),
  internalDateMs: z.number(),
  /** The header fields that were added at delivery. */
  prefix: z.base64(),
  address: z.string(),
  reversePath: z.string(),
});

export type RestoreHead = z.output<typeof restoreHead>;

export const mailboxRestore = adminRow({
  name: 'mailbox-restore',
  permission: 'mail.write',
  summary: 'Restore the missing messages of a mailbox from a backup',
  transfer: 'upload',
  args: z.strictObject({ address: z.string() }),
  async run(context, args, upload) {
    const { mailboxId } = await mailboxOf(context, args.address);
    const frames: Frame<RestoreHead>[] = [];
    for await (const frame of decodeFrames<RestoreHead>([upload])) frames.push(frame);
    return await mapBounded(frames, commandsAtOnceMax, (frame) => outcomeOf(restoreOne(context, mailboxId, frame)));
  },
});

async function restoreOne({ core, principal }: AdminContext, mailboxId: string, { head, bytes }: Frame<RestoreHead>) {
  const { folder, fingerprint, prefix, ...facts } = restoreHead.parse(head);
  const body = { hash: hash('sha256', bytes, 'base64url'), sizeBytes: bytes.byteLength };
  const message = {
    ...facts,
    prefix: new Uint8Array(Buffer.from(prefix, 'base64')),
    body,
    header: headerFacts(bytes).facts,
    structure: packedStructureOf(bytes),
  };
  const bodies = [{ hash: body.hash, bytes }];
  return await core.ask(
    mailboxes.ref(mailboxId),
    { kind: 'restore', folder, message, fingerprint },
    { principal, bodies },
  );
}
