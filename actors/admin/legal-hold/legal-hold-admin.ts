/** The endpoints that place, list and end legal holds, and what the life cycle of an account does to a hold. */
import { z } from 'zod';
import { errorData, refused, tryLater } from '../../../runtime/base/errors.ts';
import { mapBounded } from '../../../runtime/base/map-bounded.ts';
import { sleep } from '../../../runtime/base/waiting.ts';
import { formatCount } from '../../../runtime/cli/units.ts';
import { accounts } from '../../directory/account/protocol.ts';
import { parseAddress } from '../../mail/address.ts';
import {
  holdsAgeMsMax,
  holdsMax,
  isPreserving,
  legalHolds,
  type ListedMailbox,
  listedMailboxes,
  noneIfUnknown,
} from '../../user-data/legal-holds/protocol.ts';
import { type MailboxAnswers, mailboxes, nullIfUnsupported } from '../../user-data/mailbox/protocol.ts';
import { holds } from '../access/roles.ts';
import { seesAddress } from '../access/scope.ts';
import { type AdminContext, adminRow } from '../admin-context.ts';
import { noSuchAccount } from '../codes.ts';
import { accountOf, ask, query } from '../directory.ts';
import { type Account, type Holding, runIfOn } from '../life-cycle/holding.ts';
import { requireFeature } from '../require-feature.ts';
import { currentState, describeOwner, formerOwners, isVisible } from './address-owners.ts';
import { preserveWaiting } from '../../delivery/preserve-waiting.ts';

const access = { scope: 'filtered' } as const;
const noteCharactersMax = 500;
const reportCheckMs = 20;
const reportChecksMax = 500;
/** The time in which the edges hear of a hold, also on a node that is cut off. */
export const edgesLearnMs: number = holdsAgeMsMax + 400;

/** `mailboxId` chooses among accounts that had the same address. */
const named = { address: z.string(), mailboxId: z.string().max(64).nullable().default(null) };

const mayKnow = ({ caller }: AdminContext): boolean => caller.kind !== 'account' && holds(caller, 'legalHold.read');

const allListed = (context: AdminContext): Promise<ListedMailbox[]> =>
  listedMailboxes((page) => query(context, legalHolds, page));

/** Returns the mailbox of the account, if there is one, and then the others that have had the address. */
async function mailboxesOf(
  context: AdminContext,
  { address: text, mailboxId }: { readonly address: string; readonly mailboxId: string | null },
) {
  await requireFeature(context, '0.2.0');
  const address = parseAddress(text).normalised;
  const live = await accountOf(context, address).catch((error: unknown) => {
    if (errorData(error).code !== 'noSuchAccount') throw error;
    return null;
  });
  const own = live && (await currentState(context, live.mailboxId));
  const former = await formerOwners(context, await allListed(context), address, live?.mailboxId);
  const all = [...(own !== null && (await isVisible(context, own)) ? [own] : []), ...former.map(({ state }) => state)];
  const found = all.filter((each) => mailboxId === null || each.mailboxId === mailboxId);
  if (found.length === 0 || !seesAddress(context.caller, address)) throw noSuchAccount(address);
  return { address, found, former, ownerId: live?.mailboxId };
}

function theOnly(address: string, found: readonly ListedMailbox[]): ListedMailbox {
  if (found.length === 1) return found[0]!;
  throw refused('ambiguousMailbox', {
    problem: `Several accounts have had the address ${address}: ${found.map((each) => `${each.mailboxId} (${each.address})`).join(', ')}.`,
    fix: 'choose one with --mailbox. "ringpost legal-hold list" shows when each was removed.',
  });
}

/** The paths that accept mail learn of a hold from the list, which the mailbox updates by a notice. */
async function awaitReport(
  context: AdminContext,
  mailboxId: string,
  hasArrived: (entry: ListedMailbox | null) => boolean,
): Promise<void> {
  for (let check = 0; check < reportChecksMax; check++) {
    if (hasArrived(await query(context, legalHolds, { kind: 'entry', mailboxId }))) return;
    await sleep(context.clock, reportCheckMs);
  }
  throw tryLater('holdNotListed', {
    problem: 'The mailbox has made the change, but the list of legal holds does not show it yet.',
    fix: 'repeat the command when "ringpost status" reports no problem.',
  });
}

export const legalHoldAdd = adminRow({
  name: 'legal-hold-add',
  permission: 'legalHold.write',
  summary: 'Preserve all mail that an account has, receives or sends',
  args: z.strictObject({ ...named, note: z.string().max(noteCharactersMax).nullable().default(null) }),
  access,
  async run(context, args) {
    const { address: asked, found, ownerId } = await mailboxesOf(context, args);
    const { mailboxId, accountId, address, hold } =
      found.find((each) => each.mailboxId === ownerId) ?? theOnly(asked, found);
    if (hold === null && (await query(context, legalHolds, { kind: 'held' })).length >= holdsMax) {
      throw refused('tooManyHolds', {
        problem: `At most ${formatCount(holdsMax)} accounts can be under a legal hold.`,
        fix: 'end a hold, or keep the mail of many accounts with "ringpost retention set".',
      });
    }
    const note = args.note?.toWellFormed() ?? hold?.note ?? '';
    const place = { kind: 'placeHold', address, note, by: context.caller.name } as const;
    const { isNew } = await ask(context, mailboxes.ref(mailboxId), place);
    await awaitReport(context, mailboxId, (entry) => entry?.hold != null);
    // The scan finds what an edge commits before it hears of the hold. For a later commit, the edge calls `preserveLate`.
    await sleep(context.clock, edgesLearnMs);
    await preserveWaiting(context, [{ address, accountId, mailboxId }]).catch((error: unknown) => {
      if (!errorData(error).transient) throw error;
      throw tryLater('holdIncomplete', {
        problem: `The hold is placed, but does not yet cover all quarantined, scheduled and queued mail (${errorData(error).code}).`,
        fix: 'repeat the command when "ringpost status" reports no problem.',
      });
    });
    return { address, mailboxId, isNew };
  },
});

export const legalHoldList = adminRow({
  name: 'legal-hold-list',
  permission: 'legalHold.read',
  summary: 'List the legal holds, and the removed accounts whose mail is preserved',
  args: z.strictObject({}),
  access,
  async run(context) {
    const states = await mapBounded((await allListed(context)).filter(isPreserving), 16, async (entry) => {
      // One shard that is down must not hide the other holds.
      const state = await currentState(context, entry.mailboxId).catch((error: unknown) => {
        if (!errorData(error).transient) throw error;
        return entry;
      });
      return state !== null && (await isVisible(context, state)) ? [state] : [];
    });
    return { mailboxes: states.flat().sort((a, b) => a.address.localeCompare(b.address, 'en')) };
  },
});

export const legalHoldRemove = adminRow({
  name: 'legal-hold-remove',
  permission: 'legalHold.write',
  summary: 'End a legal hold, and delete the mail that only the hold has preserved',
  args: z.strictObject({ ...named, dryRun: z.boolean().default(false) }),
  access,
  async run(context, args) {
    const { address: asked, found, former, ownerId } = await mailboxesOf(context, args);
    // Ending a hold deletes mail, so a former address alone does not select a mailbox.
    const held = found.filter(
      (each) => each.hold !== null && (args.mailboxId !== null || each.mailboxId === ownerId || each.address === asked),
    );
    const others = former.filter(({ state }) => state.hold !== null);
    if (held.length === 0 && others.length > 0) {
      throw refused('noSuchHold', {
        problem: `${asked} is not under a legal hold, but an earlier owner of the address is: ${others.map(describeOwner).join('; ')}.`,
        fix: 'to end that hold, repeat the command with its --mailbox.',
      });
    }
    if (held.length === 0) {
      throw refused('noSuchHold', {
        problem: `${asked} is not under a legal hold.`,
        fix: 'run "ringpost legal-hold list" to see the holds.',
      });
    }
    const { mailboxId, address, removedMs, messages } = theOnly(asked, held);
    const mailbox = mailboxes.ref(mailboxId);
    const deleted = { messages: 0, sizeBytes: 0 };
    for (let after: string | null = ''; after !== null; ) {
      const page: MailboxAnswers['releasable'] = await query(context, mailbox, { kind: 'releasable', after });
      deleted.messages += page.messages;
      deleted.sizeBytes += page.sizeBytes;
      after = page.next;
    }
    if (!args.dryRun) {
      await ask(context, mailbox, { kind: 'endHold' });
      await awaitReport(context, mailboxId, (entry) => entry?.hold == null);
    }
    const retainedMessages = Math.max(0, messages - deleted.messages);
    return { address, mailboxId, removedMs, dryRun: args.dryRun, deleted, retainedMessages };
  },
});

export const legalHoldAdmin = [legalHoldAdd, legalHoldList, legalHoldRemove];

/** Call it after the purge, while the domain still lists the account: a search must find the mailbox in one of the two lists. */
export async function notePreserved(context: AdminContext, mailboxId: string): Promise<string[]> {
  const state = await query(context, mailboxes.ref(mailboxId), { kind: 'preservation' }).catch(nullIfUnsupported);
  if (state?.removedMs == null) return [];
  await awaitReport(context, mailboxId, (entry) => entry?.removedMs !== null);
  if (!mayKnow(context)) return [];
  const cause = state.hold === null ? 'a minimum retention' : 'a legal hold';
  return [`Its mail stays preserved under ${cause}. "ringpost legal-hold list" shows it.`];
}

const holdOfRemoved = async (context: AdminContext, accountId: string) =>
  (await allListed(context)).find((each) => each.accountId === accountId && each.hold !== null)?.hold ?? null;

export const legalHoldHolding: Holding = {
  kind: 'legalHold',
  title: 'Legal hold',
  group: 'data',
  bound: 'None: preserved mail is never dropped for its size. `alerts.preservedBytes` raises an alert.',
  async list(context, { mailboxId }) {
    if (!mayKnow(context)) return [];
    const entry = await query(context, legalHolds, { kind: 'entry', mailboxId }).catch(noneIfUnknown);
    if (entry === null || !('hold' in entry) || entry.hold === null) return [];
    return [{ id: 'hold', label: `placed by ${entry.hold.by}`, createdMs: entry.hold.sinceMs }];
  },
  secure: { unchanged: 'The hold stays.' },
  offboard: { unchanged: 'The hold stays.' },
  rename: {
    effect: 'The hold stays with the account. `ediscovery` and `legal-hold` also find it by the old address.',
    run: runIfOn('0.2.0', async (context, renamed: Account & { readonly oldAddress: string }) => {
      const { accountId, mailboxId, address: to, oldAddress: from } = renamed;
      const { createdMs } = await query(context, accounts.ref(accountId), { kind: 'facts' });
      await ask(context, mailboxes.ref(mailboxId), { kind: 'noteRename', from, to, createdMs });
    }),
  },
  remove: {
    unchanged: 'The hold and its mail stay under the last address. The next owner of the address gets none of it.',
  },
  removeDomain: { unchanged: 'The holds of its removed accounts stay.' },
  restore: {
    effect: 'The new mailbox is held too, if the removed one still is.',
    // Any row makes the step run, also for a backup from before the hold.
    rows: ({ accountId }) => [{ kind: accounts.kind, key: accountId, prefix: ['f'] }],
    list: async (_rows, { accountId }, context) =>
      mayKnow(context) && (await holdOfRemoved(context, accountId)) !== null ? ['hold'] : [],
    async run(context, { accountId, mailboxId, address }) {
      const hold = await holdOfRemoved(context, accountId);
      if (hold === null) return;
      await ask(context, mailboxes.ref(mailboxId), { kind: 'placeHold', address, note: hold.note, by: hold.by });
    },
  },
};
