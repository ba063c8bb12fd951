/** `ringpost dead-letters …`: notices between actors that failed permanently. They are kept until an operator retries or drops them. */
import { z } from 'zod';
import type { CliRow } from '../cli/cli-row.ts';
import { wrongUsage } from '../cli/codes.ts';
import { formatPlural, formatTime } from '../cli/units.ts';
import type { Input } from '../cli/input.ts';
import { dayMs } from '../base/durations.ts';
import type { ErrorData } from '../base/errors.ts';
import { adminRow, type EndpointContext } from './admin-row.ts';

/** An element of what `core.inspect('deadLetters', { limit })` answers. */
export interface InspectedDeadLetter {
  readonly shard: number;
  readonly index: number;
  readonly atMs: number;
  readonly keptUntilMs?: number;
  readonly error: ErrorData;
  /** To whom it was, and what. */
  readonly notice: { readonly kind: string; readonly key: string; readonly notice: { readonly kind: string } };
}

export interface ListedDeadLetter {
  /** shard.index */
  readonly id: string;
  readonly at: string;
  readonly actor: string;
  readonly key: string;
  readonly notice: string;
  readonly error: ErrorData;
}

const listedMax = 1_000;
const idPattern = /^(\d+)\.(\d+)$/;

const letterArgs = z.strictObject({ id: z.string().regex(idPattern, 'expected an id such as 12.345') });

const deadLettersList = adminRow({
  name: 'dead-letters-list',
  permission: 'deadLetters.read',
  summary: 'List dead letters',
  args: z.strictObject({ dropped: z.boolean().default(false) }),
  async run(context, { dropped }): Promise<readonly ListedDeadLetter[]> {
    const letters = (await context.core.inspect('deadLetters', {
      limit: listedMax,
      ...(dropped && { dropped }),
    })) as readonly InspectedDeadLetter[];
    // An older node ignores `dropped`.
    const wanted = letters.filter(({ keptUntilMs }) => (keptUntilMs !== undefined) === dropped);
    return wanted.map(({ shard, index, atMs, error, notice }) => ({
      id: `${shard}.${index}`,
      at: formatTime(atMs),
      actor: notice.kind,
      key: notice.key,
      notice: notice.notice.kind,
      error,
    }));
  },
});

async function act(
  { core }: EndpointContext,
  topic: string,
  id: string,
  more: object = {},
): Promise<{ id: string; done: boolean }> {
  const [shard, index] = id.split('.').map(Number);
  await core.inspect(topic, { shard, index, ...more });
  return { id, done: true };
}

const deadLettersRetry = adminRow({
  name: 'dead-letters-retry',
  permission: 'deadLetters.write',
  summary: 'Retry a dead letter',
  harmless: 'Only tries the same work again.',
  args: letterArgs,
  run: (context, { id }) => act(context, 'retryDeadLetter', id),
});

export const deadLettersDrop = adminRow({
  name: 'dead-letters-drop',
  permission: 'deadLetters.write',
  summary: 'Discard a dead letter; it can still be retried for a day',
  args: letterArgs.extend({ purge: z.boolean().optional() }),
  run: (context, { id, purge }) => act(context, 'dropDeadLetter', id, purge === true ? {} : { keepMs: dayMs }),
});

export const deadLettersAdmin = [deadLettersList, deadLettersRetry, deadLettersDrop];

const droppedOption = { flags: '--dropped', summary: 'select the dead letters that were dropped within the last day' };
const purgeOption = { flags: '--purge', summary: 'erase at once; this cannot be undone' };

const cancelledOption = {
  flags: '--cancelled',
  summary: 'with --all, also retry the work that an operator has cancelled',
};

const isCancelled = ({ error }: ListedDeadLetter): boolean => error.code === 'cancelled';

const idOf = ({ id }: ListedDeadLetter): string => id;

const listArgs = (input: Input): { readonly dropped?: true } => (input.flag('dropped') ? { dropped: true } : {});

const actingCli = (verb: 'retry' | 'drop', row: typeof deadLettersRetry, result: string): CliRow => ({
  name: `dead-letters ${verb}`,
  permission: row.permission,
  summary: row.summary,
  details: `With --all, applies to every entry that "ringpost dead-letters list" shows${verb === 'retry' ? ', except for the work that "ringpost actor cancel" has cancelled' : ''}.`,
  args: [{ name: '[id]', summary: 'dead letter id, e.g. 12.345' }],
  options: [
    { flags: '--all', summary: 'select all listed dead letters' },
    droppedOption,
    verb === 'drop' ? purgeOption : cancelledOption,
  ],
  examples: [`ringpost dead-letters ${verb} 12.345`, `ringpost dead-letters ${verb} --all`],
  needs: 'node',
  async run(cli, input) {
    const id = input.argumentOr('id', null);
    if ((id === null) !== input.flag('all')) throw wrongUsage('Specify either a dead letter id or --all.');

    const listed = id === null ? await cli.node.call(deadLettersList, listArgs(input)) : [];
    // Cancelled work would start the loop again that the operator has ended.
    const skipped = verb === 'retry' && !input.flag('cancelled') ? listed.filter(isCancelled).map(idOf) : [];
    const ids = id === null ? listed.map(idOf).filter((one) => !skipped.includes(one)) : [id];
    for (const one of ids) await cli.node.call(row, { id: one, ...(input.flag('purge') && { purge: true }) });

    const lines = ids.length === 0 ? [] : [`${ids.join(', ')}: ${result}`];
    if (skipped.length > 0) {
      lines.push(
        `Skipped ${formatPlural(skipped.length, 'dead letter')} that an operator has cancelled. To retry cancelled work, give its id or add --cancelled.`,
      );
    }
    if (skipped.length > 0 && listed.length === listedMax)
      lines.push(`Only the first ${listedMax} dead letters were read. Drop the cancelled ones to reach the others.`);
    await cli.print(
      { ids, done: true, ...(skipped.length > 0 && { skipped }) },
      () => lines.join('\n') || 'There are no dead letters.',
    );
  },
});

export const deadLettersCli: readonly CliRow[] = [
  {
    name: 'dead-letters list',
    permission: deadLettersList.permission,
    summary: deadLettersList.summary,
    details: `A dead letter is a notice from one actor to another, or an effect, that failed permanently. Lists at most ${listedMax}, by shard.`,
    options: [droppedOption],
    examples: ['ringpost dead-letters list'],
    needs: 'node',
    async run(cli, input) {
      await cli.printList({
        rows: await cli.node.call(deadLettersList, listArgs(input)),
        columns: [
          { title: 'ID', cell: (row) => row.id },
          { title: 'TIME', cell: (row) => row.at },
          { title: 'TO', cell: (row) => `${row.actor} ${row.key}` },
          { title: 'NOTICE', cell: (row) => row.notice },
          { title: 'ERROR', cell: (row) => `${row.error.text} [${row.error.code}]` },
        ],
        empty: 'There are no dead letters.',
      });
    },
  },
  actingCli('retry', deadLettersRetry, 'retried.'),
  // An application can guard the endpoint.
  actingCli('drop', { ...deadLettersDrop, isGuarded: true }, 'dropped.'),
];
