/** Searches the logs of all nodes. */
import { h, type VNode } from 'preact';
import { Button } from '../../common/button.ts';
import { SearchField, SelectField } from '../../common/form.ts';
import { formatTime } from '../../common/format.ts';
import { Badge, Card, Page, type Tone } from '../../common/layout.ts';
import { useQuery } from '../../common/router.ts';
import { Empty, loaded, Notice } from '../../common/states.ts';
import { type Column, pager, table, usePaging } from '../../common/table.ts';
import { useLoad } from '../../common/use-load.ts';
import { type Answer, call } from './endpoints.ts';
import { itemLink, orNull, periods, sinceMsOf, twoLines } from './parts.ts';

type Line = Answer<'logs'>['lines'][number];

const levels = [
  { value: 'trace', label: 'All levels' },
  { value: 'warn', label: 'Warnings and errors' },
  { value: 'error', label: 'Errors' },
] as const;
const tones: Partial<Record<Line['level'], Tone>> = { warn: 'warning', error: 'bad', fatal: 'bad' };

/** A value with a space or a quote is quoted, so that text from a client cannot pose as another field. */
function lineCell({ time: _time, level: _level, node: _node, text, ...fields }: Line) {
  const pairs = Object.entries(fields).map(([name, value]) => {
    const shown = typeof value === 'string' && /^[^\s"]+$/.test(value) ? value : JSON.stringify(value);
    return [`${name}=`, name === 'mailId' ? itemLink('trace', shown) : shown, ' '];
  });
  return twoLines(text, pairs.length > 0 && pairs);
}

const columns: readonly Column<Line>[] = [
  { title: 'Time', cell: ({ time, node }) => twoLines(formatTime(time), node) },
  { title: 'Level', cell: ({ level }) => h(Badge, { tone: tones[level] ?? 'neutral' }, level) },
  { title: 'Message', cell: lineCell },
];

/** The next page repeats the last millisecond, which may have more lines, unless that would not advance. */
function nextUntilMs(lines: readonly Line[]): number {
  const [oldestMs, newestMs] = [Date.parse(lines[0]!.time), Date.parse(lines.at(-1)!.time)];
  return newestMs - oldestMs > 1 ? oldestMs + 1 : oldestMs - 1;
}

export function LogsPage(): VNode<any> {
  const [search, setSearch] = useQuery('search');
  const [chosen, setLevel] = useQuery('level', 'trace');
  const [period, setPeriod] = useQuery('period', '24');
  const level = levels.find(({ value }) => value === chosen)?.value ?? 'trace';
  const paging = usePaging<number>([search, level, period].join(' '));
  const untilMs = paging.cursor ?? null;
  const load = useLoad(
    () => call('logs', { grep: orNull(search), level, sinceMs: sinceMsOf(period), untilMs, limit: 50 }),
    [search, level, period, untilMs],
  );
  return h(
    Page,
    {
      title: 'Logs',
      description: 'The log lines of all nodes, newest first.',
      actions: h(Button, { onClick: load.reload }, 'Refresh'),
    },
    h(
      Card,
      null,
      h(
        'div',
        { class: 'filters unlabelled' },
        h(SearchField, { label: 'Search the logs', value: search, onChange: setSearch }),
        h(SelectField, { label: 'Level', value: level, onChange: setLevel, options: levels }),
        h(SelectField, { label: 'Period', value: period, onChange: setPeriod, options: periods }),
      ),
      loaded(load, ({ lines, hasMore, missingNodes }) => [
        missingNodes.map(({ node, text }) =>
          h(Notice, { tone: 'warning' }, `The lines of ${node} are missing: ${text}`),
        ),
        h(
          'div',
          { class: 'log-lines' },
          table({
            label: 'Log lines',
            columns,
            rows: lines.toReversed(),
            keyOf: (line) => lines.indexOf(line),
            empty: h(Empty, { title: 'No log line matches', icon: 'search' }),
          }),
        ),
        pager(paging, hasMore && lines.length > 0 ? nextUntilMs(lines) : null),
      ]),
    ),
  );
}
