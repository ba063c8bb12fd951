/** `ringpost actor …` on a library node, with their endpoints. */
import { z } from 'zod';
import { actorControl } from '../../runtime/admin/actor-control.ts';
import {
  actorArgs,
  actorArguments,
  actorListing,
  actorsPermission,
  limitOption,
  pageLimit,
  shardToShow,
} from '../../runtime/admin/actors.ts';
import { adminRow } from '../../runtime/admin/admin-row.ts';
import { commandFor } from '../../runtime/cli/endpoint-calls.ts';
import { formatTime, safeText } from '../../runtime/cli/units.ts';
import type { Schedule } from '../actor-types.ts';
import { isApplicationKind } from '../define-actor.ts';
import type { Section } from './actor-pages.ts';
import { actorPage } from './services.ts';

type Item = Readonly<Record<string, unknown>>;
type Sections = Partial<Record<Section, { readonly items: readonly Item[]; readonly next: string | null }>>;

const sections = ['rows', 'timers', 'effects'] as const;
const shownCharactersMax = 200;
const listing = actorListing(isApplicationKind, isApplicationKind);
const control = actorControl(isApplicationKind);
const cursor = z
  .string()
  .regex(/^(?:rows|timers|effects)\.(?:[\da-f]{2}){1,1100}$/, 'expected the cursor that the page before printed');

const actorShow = adminRow({
  name: 'actor-show',
  permission: actorsPermission,
  summary: 'Show the rows, timers and pending effects of an actor',
  args: actorArgs.extend({ after: cursor.nullable().default(null), limit: pageLimit }),
  async run({ core }, { kind, key, limit, ...args }) {
    const shard = await shardToShow(core, kind, key, isApplicationKind);
    const [continued, after = null] = args.after?.split('.') ?? [];

    const pages: Sections = {};
    for (const section of sections.filter((each) => each === (continued ?? each))) {
      const { items, next } = await actorPage.call(core, { shard, kind, key, section, after, limit });
      pages[section] = { items: items.map((json) => JSON.parse(json) as Item), next: next && `${section}.${next}` };
    }
    return { kind, key, shard, ...pages };
  },
});

export const actorsAdmin = [...listing.endpoints, actorShow, ...control.endpoints];

function brief(value: unknown): string {
  const json = JSON.stringify(value) ?? '';
  return json.length > shownCharactersMax ? `${json.slice(0, shownCharactersMax).toWellFormed()}…` : json;
}

const scheduleText = ({ cron, timeZone }: Schedule): string => `repeats ${brief(cron)} in ${timeZone}`;

const cellsOf: Readonly<Record<Section, (item: Item) => string[]>> = {
  rows: ({ key, version, value }) => [JSON.stringify(key), `v${brief(version)}`, brief(value)],
  timers: ({ name, dueMs, schedule, payload }) => [
    brief(name),
    formatTime(dueMs as number),
    ...(schedule === undefined ? [] : [scheduleText(schedule as Schedule)]),
    brief(payload),
  ],
  effects: ({ idempotencyKey, name, state, node, retryAtMs, attempts, input, lastError }) => [
    idempotencyKey as string,
    name as string,
    typeof retryAtMs === 'number'
      ? `waiting until ${formatTime(retryAtMs)}`
      : typeof node === 'string'
        ? `running on ${node}`
        : (state as string),
    `attempts ${brief(attempts)}`,
    brief(input),
    lastError === null ? '' : `last error ${brief(lastError)}`,
  ],
};

function sectionLines(section: Section, page: Sections[Section]): string[] {
  if (page === undefined) return [];
  if (page.items.length === 0) return [`${section}: none`];

  const lineOf = (item: Item): string => ('isCorrupt' in item ? brief(item) : cellsOf[section](item).join('  '));
  return [
    `${section}:`,
    ...page.items.map((item) => `  ${safeText(lineOf(item)).trimEnd()}`),
    ...(page.next === null ? [] : [`  For more, add --after ${page.next}`]),
  ];
}

export const actorsCli = [
  listing.command,
  commandFor(actorShow, {
    name: 'actor show',
    details: `Reads from the node that leads the actor. Values are cut after ${shownCharactersMax} characters, except with --json.`,
    args: actorArguments,
    options: [limitOption, { flags: '--after <cursor>', summary: 'continue the rows, the timers or the effects' }],
    examples: ['ringpost actor show order 1042', 'ringpost actor show order 1042 --json'],
    request: (input) => ({
      kind: input.argument('kind'),
      key: input.argument('key'),
      after: input.option('after'),
      limit: input.wholeNumber('limit', 1) ?? undefined,
    }),
    text: (actor) =>
      [
        `${actor.kind} ${safeText(actor.key)} · shard ${actor.shard}`,
        ...sections.flatMap((each) => sectionLines(each, actor[each])),
      ].join('\n'),
  }),
  ...control.commands,
];
