/** `ringpost calendar …` and `ringpost contacts …`: the commands that list, share, hide and link. */
import type { CliRow } from '../../../../runtime/cli/cli-row.ts';
import { commandFor } from '../../../../runtime/cli/endpoint-calls.ts';
import { formatCount, formatPlural, visibleText } from '../../../../runtime/cli/units.ts';
import { assistanceOf, type CollectionType } from '../../../user-data/collections/protocol.ts';
import {
  calendarHide,
  calendarLink,
  calendarList,
  calendarShare,
  calendarUnlink,
  calendarUnshare,
  type ListedCollection,
} from './share-admin.ts';
import { rightsText, wordings } from '../../../people/calendars/share-levels.ts';

const address = { name: '<address>', summary: 'an account, a shared mailbox or a room' };
const user = { name: '<user>', summary: 'an account, a group, or @DOMAIN for all colleagues' };

const optionOf = (type: CollectionType, byDefault: string) => ({
  flags: `--${wordings[type].option} <name>`,
  summary: `its name or id (default: ${byDefault})`,
});

const sharesText = ({ shares, link }: ListedCollection): string =>
  [
    ...shares.map((share) => `${share.user ?? 'another domain'} (${rightsText(share.level, share)})`),
    ...(link === null ? [] : [`link (${link})`]),
  ].join(', ');

function listOf(type: CollectionType): CliRow {
  const { word, noun } = wordings[type];
  return {
    name: `${word} list`,
    permission: calendarList.permission,
    summary: `List the ${noun}s of an account, and their shares`,
    args: [address],
    examples: [`ringpost ${word} list ann@example.org`],
    needs: 'node',
    async run(cli, input) {
      await cli.printList({
        rows: await cli.node.call(calendarList, { address: input.argument('address'), type }),
        columns: [
          { title: 'NAME', cell: (row) => visibleText(row.name) },
          { title: 'ID', cell: (row) => (row.level === 'owner' ? visibleText(row.id) : '') },
          { title: 'OWNER', cell: (row) => row.owner },
          { title: 'LEVEL', cell: (row) => (row.isHidden ? `${row.level}, hidden` : row.level) },
          { title: 'ITEMS', align: 'right', cell: (row) => formatCount(row.items) },
          { title: 'SHARED WITH', cell: sharesText },
        ],
        empty: `The account has no ${noun}.`,
      });
    },
  };
}

const assistantOptions = [
  { flags: '--meeting-mail', summary: "with write: tell the user of the owner's invitations, updates and answers" },
  { flags: '--private-events', summary: 'with write: let the user see and change private events' },
];

function shareOf(type: CollectionType): CliRow {
  const { word, noun, option } = wordings[type];
  return commandFor(calendarShare, {
    name: `${word} share`,
    summary: `Share one ${noun} with an account or a group`,
    details: 'It replaces the previous rights. A group stands for its present members in its own domain.',
    args: [address, user, { name: '<level>', summary: type === 'calendar' ? 'busy, read or write' : 'read or write' }],
    options: [optionOf(type, `the main ${noun}`), ...(type === 'calendar' ? assistantOptions : [])],
    examples: [
      `ringpost ${word} share ann@example.org bob@example.org read`,
      `ringpost ${word} share ann@example.org sales@example.org write --${option} Fairs`,
    ],
    request: (input) => ({
      address: input.argument('address'),
      type,
      collection: input.option(option) ?? 'default',
      user: input.argument('user'),
      level: input.argument('level'),
      ...(type === 'calendar' &&
        assistanceOf({ getsMail: input.flag('meeting-mail'), seesPrivate: input.flag('private-events') })),
    }),
    text: (made) =>
      `Shared the ${noun} "${visibleText(made.name)}" of ${made.address} with ${made.user} (${rightsText(made.level, made)}).`,
  });
}

function unshareOf(type: CollectionType): CliRow {
  const { word, noun, option } = wordings[type];
  return commandFor(calendarUnshare, {
    name: `${word} unshare`,
    summary: `Stop sharing ${noun}s with an account or a group`,
    details: 'It applies at once. An account keeps the rights that it has through a group or a shared mailbox.',
    args: [address, user],
    options: [optionOf(type, 'all')],
    examples: [`ringpost ${word} unshare ann@example.org bob@example.org`],
    request: (input) => ({
      address: input.argument('address'),
      type,
      collection: input.option(option),
      user: input.argument('user'),
    }),
    text: (answer) => `Ended ${formatPlural(answer.ended, 'share')} of ${answer.address} with ${answer.user}.`,
  });
}

function hideOf(type: CollectionType, isHidden: boolean): CliRow {
  const { word, noun } = wordings[type];
  const name = `${word} ${isHidden ? 'hide' : 'unhide'}`;
  const owners = type === 'calendar' ? 'an account or a room' : "an account, or @DOMAIN for the organisation's book";
  return commandFor(calendarHide, {
    name,
    summary: `${isHidden ? 'Hide' : 'Show'} shared ${noun}s in a user's clients`,
    args: [
      { name: '<address>', summary: 'the account of the user' },
      { name: '<owner>', summary: owners },
    ],
    examples: [`ringpost ${name} bob@example.org ann@example.org`],
    request: (input) => ({ address: input.argument('address'), type, user: input.argument('owner'), isHidden }),
    text: (answer) =>
      `${answer.address} ${isHidden ? 'no longer' : 'now'} sees ${formatPlural(answer.changed, noun)} of ${answer.owner}.`,
  });
}

const link = commandFor(calendarLink, {
  name: 'calendar link',
  details: 'Anyone with the link can read the events without signing in. Private events show only their time.',
  args: [address],
  options: [
    optionOf('calendar', 'the main calendar'),
    { flags: '--busy', summary: 'show only the times of all events' },
  ],
  examples: ['ringpost calendar link ann@example.org --busy'],
  request: (input) => ({
    address: input.argument('address'),
    collection: input.option('calendar') ?? 'default',
    isBusyOnly: input.flag('busy'),
  }),
  text: ({ url, hasReplaced }) =>
    `Link (shown only once): ${url}${hasReplaced ? '\nThe previous link no longer works.' : ''}`,
});

const unlink = commandFor(calendarUnlink, {
  name: 'calendar unlink',
  args: [address],
  options: [optionOf('calendar', 'all')],
  examples: ['ringpost calendar unlink ann@example.org'],
  request: (input) => ({ address: input.argument('address'), collection: input.option('calendar') }),
  text: (answer) => `Revoked ${formatPlural(answer.ended, 'link')} of ${answer.address}.`,
});

const commandsOf = (type: CollectionType): CliRow[] => [
  listOf(type),
  shareOf(type),
  unshareOf(type),
  hideOf(type, true),
  hideOf(type, false),
];

export const shareCli: readonly CliRow[] = [...commandsOf('calendar'), link, unlink, ...commandsOf('addressBook')];
