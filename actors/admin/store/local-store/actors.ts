/** `ringpost actor …` on a mail server. `list` and `show` return no value, row key or timer name, and only the actor keys listed here. */
import type { ActorSize, RowTotals } from '../../../../runtime/actor/actor-size.ts';
import { actorControl, controlLevel } from '../../../../runtime/admin/actor-control.ts';
import {
  actorArgs,
  actorArguments,
  actorListing,
  actorsPermission,
  shardToShow,
} from '../../../../runtime/admin/actors.ts';
import { fallback } from '../../../../runtime/base/errors.ts';
import { formatSize } from '../../../../runtime/base/sizes.ts';
import { commandFor } from '../../../../runtime/cli/endpoint-calls.ts';
import { formatCount, safeText } from '../../../../runtime/cli/units.ts';
import { changeList } from '../../../directory/changes/protocol.ts';
import { mailboxOf, query } from '../../../operations/calls/directory.ts';
import { describeChange } from '../../../people/change/intent.ts';
import { mailboxes } from '../../../user-data/mailbox/protocol.ts';
import { clusterWide } from '../../endpoints/access.ts';
import { type AdminContext, adminRow } from '../../endpoints/admin-context.ts';
import { hasPermission } from '../../endpoints/authorise.ts';

/** Their keys are ids, addresses and domains that other commands show too. Other keys can be hashes of logins or messages. */
const shownKinds: readonly string[] = ['account', 'address', 'delivery-domain', 'group', 'local-domain', 'mailbox'];

const notesMax = 5;

const showsKeys = (kind: string): boolean => shownKinds.includes(kind);
const listing = actorListing(showsKeys, () => true);

/** The key of a mailbox or an account is its id, but operators know its address. */
async function keyOf(context: AdminContext, { kind, key }: { kind: string; key: string }): Promise<string> {
  if ((kind !== 'mailbox' && kind !== 'account') || !key.includes('@')) return key;

  const { mailboxId, accountId } = await mailboxOf(context, key);
  return kind === 'mailbox' ? mailboxId : accountId;
}

async function addressesOf(context: AdminContext, mailboxId: string): Promise<readonly string[]> {
  const summary = query(context, mailboxes.ref(mailboxId), { kind: 'summary', withAddresses: true });
  return (await summary.catch(fallback(null)))?.addresses ?? [];
}

/** Names the interrupted changes, which may have waited for the actor. The resume must work without their list. */
async function resumeNotes({ core, principal }: AdminContext): Promise<string[]> {
  const all = await core.query(changeList, { kind: 'list' }, { principal, timeoutMs: 1_000 }).catch(fallback([]));
  return all
    .filter(({ state }) => state === 'interrupted')
    .slice(0, notesMax)
    .map((change) => `The cluster will finish the interrupted ${describeChange(change)}. See "ringpost change list".`);
}

const control = actorControl(() => true, { keyOf, resumeNotes });

const actorShow = adminRow({
  name: 'actor-show',
  permission: actorsPermission,
  summary: 'Count the rows and timers of an actor',
  args: actorArgs,
  access: clusterWide,
  async run(context, actor) {
    const { core } = context;
    const { kind } = actor;
    const key = await keyOf(context, actor);
    const shard = await shardToShow(core, kind, key, showsKeys);
    const { rows, timers } = (await core.inspect('actorSize', { shard, kind, key })) as ActorSize;
    const addresses =
      kind === 'mailbox' && hasPermission(context, 'account.read') ? await addressesOf(context, key) : [];
    return { kind, key, shard, rows, timers, ...(addresses.length > 0 && { addresses }) };
  },
});

export const actorsAdmin = [
  ...listing.endpoints.map((row) => ({ ...row, access: clusterWide })),
  actorShow,
  ...control.endpoints.map((row) => ({ ...row, access: clusterWide, since: controlLevel })),
];

const describe = ({ count, bytes, isComplete }: RowTotals): string =>
  `${isComplete ? '' : 'at least '}${formatCount(count)} (${formatSize(bytes)})`;

export const actorsCli = [
  listing.command,
  commandFor(actorShow, {
    name: 'actor show',
    details: `It shows no content, and sizes exclude message bodies. The kinds are ${shownKinds.join(', ')}. The key of a mailbox or an account is its id, or one of its addresses.`,
    args: actorArguments,
    examples: ['ringpost actor show local-domain example.org'],
    request: (input) => ({ kind: input.argument('kind'), key: input.argument('key') }),
    text: ({ kind, key, shard, rows, timers, addresses }) =>
      [
        `${kind} ${safeText(key)} · shard ${shard}`,
        ...(addresses === undefined ? [] : [`  for     ${safeText(addresses.join(', '))}`]),
        `  rows    ${describe(rows)}`,
        `  timers  ${describe(timers)}`,
      ].join('\n'),
  }),
  ...control.commands,
];
