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
import { formatSize } from '../../../../runtime/base/sizes.ts';
import { commandFor } from '../../../../runtime/cli/endpoint-calls.ts';
import { formatCount, safeText } from '../../../../runtime/cli/units.ts';
import { clusterWide } from '../../endpoints/access.ts';
import { adminRow } from '../../endpoints/admin-context.ts';

/** Their keys are ids, addresses and domains that other commands show too. Other keys can be hashes of logins or messages. */
const shownKinds: readonly string[] = ['account', 'address', 'delivery-domain', 'group', 'local-domain', 'mailbox'];

const showsKeys = (kind: string): boolean => shownKinds.includes(kind);
const listing = actorListing(showsKeys, () => true);

const control = actorControl(() => true);

const actorShow = adminRow({
  name: 'actor-show',
  permission: actorsPermission,
  summary: 'Count the rows and timers of an actor',
  args: actorArgs,
  access: clusterWide,
  async run({ core }, { kind, key }) {
    const shard = await shardToShow(core, kind, key, showsKeys);
    const { rows, timers } = (await core.inspect('actorSize', { shard, kind, key })) as ActorSize;
    return { kind, key, shard, rows, timers };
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
    details: `It shows no content, and sizes exclude message bodies. The kinds are ${shownKinds.join(', ')}.`,
    args: actorArguments,
    examples: ['ringpost actor show local-domain example.org'],
    request: (input) => ({ kind: input.argument('kind'), key: input.argument('key') }),
    text: ({ kind, key, shard, rows, timers }) =>
      [
        `${kind} ${safeText(key)} · shard ${shard}`,
        `  rows    ${describe(rows)}`,
        `  timers  ${describe(timers)}`,
      ].join('\n'),
  }),
  ...control.commands,
];
