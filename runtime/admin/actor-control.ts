/** `ringpost actor top | pause | paused | resume | cancel`, which find and end runaway work. The server and the library share them. */
import { z } from 'zod';
import {
  type BusyActor,
  type CancelPage,
  type CancelRequest,
  type ControlRequest,
  type PauseAnswer,
  type PausedActor,
  type SortOfWork,
  sortsOfWork,
  turnsOf,
} from '../actor/control/protocol.ts';
import { commandLine } from '../cli/advice.ts';
import type { CliRow } from '../cli/cli-row.ts';
import { wrongUsage } from '../cli/codes.ts';
import { commandFor } from '../cli/endpoint-calls.ts';
import type { Input } from '../cli/input.ts';
import { confirm } from '../cli/io.ts';
import { formatCount, formatPlural, formatTime, safeText } from '../cli/units.ts';
import { requireFeature } from '../node/feature-check.ts';
import { actorArgs, actorArguments, actorsPermission, type ShowsKeys, shardToShow } from './actors.ts';
import { type AdminRow, adminRow, type EndpointContext } from './admin-row.ts';

/** An older leader would ignore a pause, and could not retry a cancelled timer. */
export const controlLevel = '0.4.0';
const controlPermission = 'actors.write';
const auditFields = ['kind', 'key'];

const sampleMs = 2_000;
const busiestMax = 20;
/** One request ends with the page that reaches this number. */
const cancelledMax = 10_000;
const groupsMax = 50;

type CancelArgs = z.input<typeof cancelArgs>;
type Actor = z.infer<typeof actorArgs>;

export interface Cancelled extends Actor {
  readonly dryRun: boolean;
  readonly count: number;
  /** The work by its name, for the first `groupsMax` names. */
  readonly groups: readonly { readonly sort: SortOfWork; readonly name: string; readonly count: number }[];
  readonly hasMore: boolean;
}

const cancelArgs = actorArgs
  .extend({
    timers: z.boolean().default(false),
    notices: z.boolean().default(false),
    effects: z.boolean().default(false),
    name: z.string().min(1).max(1_000).nullable().default(null),
    dryRun: z.boolean().default(false),
  })
  .refine((args) => sortsOfWork.some((sort) => args[sort]), 'expected at least one of timers, notices and effects');

const top = adminRow({
  name: 'actor-top',
  permission: actorsPermission,
  summary: 'Show the actors that run the most turns',
  args: z.strictObject({}),
  async run(context) {
    await requireFeature(context, controlLevel);
    const actors = (await context.core.inspect('busyActors', { withinMs: sampleMs })) as BusyActor[];
    return { sampleMs, actors: actors.sort((a, b) => turnsOf(b) - turnsOf(a)).slice(0, busiestMax) };
  },
});

const paused = adminRow({
  name: 'actor-paused',
  permission: actorsPermission,
  summary: 'List the paused actors',
  args: z.strictObject({}),
  async run(context) {
    await requireFeature(context, controlLevel);
    const actors = (await context.core.inspect('pausedActors', {})) as PausedActor[];
    return actors
      .sort((a, b) => a.sinceMs - b.sinceMs)
      .map(({ sinceMs, ...actor }) => ({ ...actor, since: formatTime(sinceMs) }));
  },
});

async function cancelPages(
  { core }: EndpointContext,
  request: ControlRequest,
  args: z.infer<typeof cancelArgs>,
): Promise<Cancelled> {
  const { kind, key } = request;
  const { name, dryRun } = args;
  const sorts = sortsOfWork.filter((sort) => args[sort]);
  const page = (sort: SortOfWork, after: string | null, isTrial: boolean) =>
    core.inspect('cancelWork', {
      ...request,
      sort,
      name,
      after,
      dryRun: isTrial,
    } satisfies CancelRequest) as Promise<CancelPage>;
  // A refusal for one sort must come before any other is cancelled.
  if (!dryRun) for (const sort of sorts.slice(1)) await page(sort, null, true);

  const groups: { sort: SortOfWork; name: string; count: number }[] = [];
  let count = 0;
  for (const sort of sorts) {
    let after: string | null = null;
    do {
      if (count >= cancelledMax) return { kind, key, dryRun, count, groups, hasMore: true };

      const { names, next } = await page(sort, after, dryRun);
      for (const each of names) {
        const group = groups.find((known) => known.sort === sort && known.name === each);
        if (group !== undefined) group.count++;
        else if (groups.length < groupsMax) groups.push({ sort, name: each, count: 1 });
      }
      count += names.length;
      after = next;
    } while (after !== null);
  }
  return { kind, key, dryRun, count, groups, hasMore: false };
}

/** What an application knows about its actors. */
export interface ControlHooks {
  /** Returns the real key, if the operator has given another name of the actor. */
  keyOf?(context: EndpointContext, actor: Actor): Promise<string>;
  /** Returns sentences about other work that a resume may set going. */
  resumeNotes?(context: EndpointContext): Promise<string[]>;
}

/** @param isOffered selects the kinds that the commands accept */
export function actorControl(isOffered: ShowsKeys, hooks: ControlHooks = {}) {
  async function requestOf(context: EndpointContext, actor: Actor): Promise<ControlRequest> {
    await requireFeature(context, controlLevel);
    const { kind } = actor;
    const key = (await hooks.keyOf?.(context, actor)) ?? actor.key;
    return { shard: await shardToShow(context.core, kind, key, isOffered), kind, key, by: context.principal.id };
  }

  async function switchActor(
    topic: string,
    context: EndpointContext,
    request: ControlRequest,
  ): Promise<Actor & PauseAnswer> {
    return { kind: request.kind, key: request.key, ...((await context.core.inspect(topic, request)) as PauseAnswer) };
  }

  const pause = adminRow({
    name: 'actor-pause',
    permission: controlPermission,
    summary: 'Stop an actor until it is resumed',
    harmless: 'Its work waits, and its commands fail with a transient error.',
    args: actorArgs,
    auditFields,
    run: async (context, actor) => await switchActor('pauseActor', context, await requestOf(context, actor)),
  });

  const resume = adminRow({
    name: 'actor-resume',
    permission: controlPermission,
    summary: 'Let a paused actor run again',
    harmless: 'Only runs the work that waited.',
    args: actorArgs,
    auditFields,
    async run(context, actor) {
      const request = await requestOf(context, actor);
      const notes = (await hooks.resumeNotes?.(context)) ?? [];
      return { ...(await switchActor('resumeActor', context, request)), notes };
    },
  });

  const cancel = adminRow({
    name: 'actor-cancel',
    permission: controlPermission,
    summary: 'Turn the timers, notices or effects of an actor into dead letters',
    harmless: 'Everything that it cancels becomes a dead letter, which can be retried.',
    args: cancelArgs,
    auditFields,
    auditAnswerFields: ['count'],
    run: async (context, args) => await cancelPages(context, await requestOf(context, args), args),
  });

  const commands: CliRow[] = [
    topCli,
    commandFor(pause, {
      name: 'actor pause',
      details:
        'Its notices and timers wait in order, and no effect starts. Commands fail with the transient error actorPaused, and queries still work. The pause lasts through restarts, failovers and restores, and "ringpost status" reports it.',
      args: actorArguments,
      examples: ['ringpost actor pause delivery-domain example.net'],
      request: actorIn,
      text: ({ kind, key, changed, exists }) =>
        linesOf(
          `${kind} ${key} ${changed ? 'is paused' : 'was paused already'}.`,
          ...(exists
            ? []
            : ['It has no rows and no timers. That is normal for a stateless actor; otherwise check the key.']),
          `To undo it, run: ${commandLine('actor resume', [kind, key])}`,
        ),
    }),
    pausedCli,
    commandFor(resume, {
      name: 'actor resume',
      details: 'The notices and timers that waited run first, in order. The actor then accepts commands again.',
      args: actorArguments,
      examples: ['ringpost actor resume delivery-domain example.net'],
      request: actorIn,
      text: ({ kind, key, changed, notices, notes }) =>
        linesOf(
          `${kind} ${key} ${changed ? 'is resumed' : 'was not paused'}.`,
          ...(notices === 0 ? [] : [`It has yet to run ${formatPlural(notices, 'notice')}.`]),
          ...notes,
        ),
    }),
    cancelCli(cancel),
  ];

  return { endpoints: [top, paused, pause, resume, cancel], commands };
}

const actorIn = (input: Input): Actor => ({ kind: input.argument('kind'), key: input.argument('key') });
const linesOf = (...lines: string[]): string => lines.map((line) => safeText(line)).join('\n');

function cancelCli(cancel: AdminRow<CancelArgs, Cancelled>): CliRow {
  return {
    name: 'actor cancel',
    permission: cancel.permission,
    summary: cancel.summary,
    details:
      'Shows what it would cancel, and asks. Notices can be cancelled only while the actor is paused. "ringpost dead-letters retry" brings any of them back.',
    args: actorArguments,
    options: [
      { flags: '--timers', summary: 'cancel its timers' },
      { flags: '--notices', summary: 'cancel the notices that wait for it' },
      { flags: '--effects', summary: 'cancel its pending effects' },
      { flags: '--name <name>', summary: 'cancel only the work of this name' },
      { flags: '--dry-run', summary: 'show what would be cancelled, and change nothing' },
      { flags: '--yes', summary: 'do not ask for confirmation; required without a terminal' },
    ],
    examples: ['ringpost actor cancel group 01m7c2x9qk4t8w3z5b6n0d1f2g --notices --dry-run'],
    needs: 'node',
    async run(cli, input) {
      const sorts = Object.fromEntries(sortsOfWork.map((sort) => [sort, input.flag(sort)]));
      if (!Object.values(sorts).includes(true)) throw wrongUsage('Specify --timers, --notices or --effects.');
      const args = { ...actorIn(input), ...sorts, name: input.option('name') };

      if (input.flag('dry-run') || !input.flag('yes')) {
        const preview = await cli.node.call(cancel, { ...args, dryRun: true });
        if (input.flag('dry-run') || preview.count === 0) return await cli.print(preview, cancelText);

        cli.note(cancelText(preview), preview);
        const question = 'To cancel them, type "cancel":';
        if (!(await confirm(cli.io, { question, word: 'cancel', withoutTerminal: 'refuse' })))
          throw wrongUsage('Nothing was cancelled. Add --yes to cancel without a question.');
      }
      await cli.print(await cli.node.call(cancel, args), cancelText);
    },
  };
}

function cancelText({ kind, key, dryRun, count, groups, hasMore }: Cancelled): string {
  if (count === 0) return linesOf(`${kind} ${key} has no such work.`);

  const unlisted = count - groups.reduce((sum, group) => sum + group.count, 0);
  return linesOf(
    `${dryRun ? 'Would cancel' : 'Cancelled'} for ${kind} ${key}:`,
    ...groups.map((group) => `  ${formatPlural(group.count, group.sort.slice(0, -1))} ${JSON.stringify(group.name)}`),
    ...(unlisted === 0 ? [] : [`  ${formatCount(unlisted)} with other names`]),
    ...(hasMore ? ['There may be more. Repeat the command for the rest.'] : []),
    dryRun
      ? 'Each becomes a dead letter, which can be retried.'
      : 'Each is now a dead letter. To retry or drop them, start with: ringpost dead-letters list',
  );
}

const actorText = ({ kind, key }: Pick<BusyActor, 'kind' | 'key'>): string => (key === null ? kind : `${kind} ${key}`);

const topCli: CliRow = {
  name: 'actor top',
  permission: top.permission,
  summary: top.summary,
  details: `Counts the turns that change something, on all nodes, for ${sampleMs / 1_000} seconds. TELLS is the target of the actor's latest notice, so it shows a loop between actors.`,
  examples: ['ringpost actor top'],
  needs: 'node',
  async run(cli) {
    await cli.printList({
      rows: (await cli.node.call(top, {})).actors,
      columns: [
        { title: 'ACTOR', cell: (row) => actorText(row) },
        { title: 'COMMANDS', cell: (row) => formatCount(row.commands) },
        { title: 'NOTICES', cell: (row) => formatCount(row.notices) },
        { title: 'TIMERS', cell: (row) => formatCount(row.timers) },
        { title: 'TELLS', cell: (row) => (row.tells === null ? '' : actorText(row.tells)) },
      ],
      empty: 'No actor has run a turn.',
    });
  },
};

const pausedCli: CliRow = {
  name: 'actor paused',
  permission: paused.permission,
  summary: paused.summary,
  examples: ['ringpost actor paused'],
  needs: 'node',
  async run(cli) {
    await cli.printList({
      rows: await cli.node.call(paused, {}),
      columns: [
        { title: 'ACTOR', cell: (row) => actorText(row) },
        { title: 'STATE', cell: (row) => (row.isResumed ? 'catching up' : 'paused') },
        { title: 'SINCE', cell: (row) => row.since },
        { title: 'BY', cell: (row) => row.by },
        { title: 'NOTICES', cell: (row) => formatCount(row.notices) },
      ],
      empty: 'No actor is paused.',
    });
  },
};
