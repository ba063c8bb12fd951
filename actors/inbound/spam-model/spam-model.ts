/** Stores the samples of the classifier, and a feed of their changes for the copies in worker threads. */
import { type ActorKind, Continue, type Turn, type View } from '../../../runtime/actor/actor.ts';
import { type CommandTable, runCommand } from '../../../runtime/actor/command-table.ts';
import type { Label } from '../spam-lessons/protocol.ts';
import {
  type ModelAnswers,
  type ModelCommand,
  type ModelProtocol,
  type ModelQuery,
  type OfferedSample,
  operator,
  type PerLabel,
  type Sample,
  samplesPerLabelMax,
  samplesPerMailboxMax,
  spamModel,
} from './protocol.ts';

interface HeadRow extends Record<Label, number> {
  serial: number;
  removals: number;
}

interface SampleRow extends Sample {
  readonly digest: string;
}

type DigestRow = readonly [serial: number, label: Label, atMs: number];

const headKey = ['h'];
const sampleKey = (serial: number) => ['s', serial];
const digestKey = (digest: string) => ['d', digest];
/** Two indexes by age. Their values are the serial. */
const byLabel = (label: Label) => ['l', label];
const byTeacher = (teacher: string, label: Label) => ['t', teacher, label];
const countsKey = (teacher: string) => ['n', teacher];
/** The serial of the sample that was the n-th to be removed. */
const removalKey = (n: number) => ['r', n];

const removalsKept = 1_000;
const removedPerTurnMax = 50;
/** A page has at most about 400 KB, which takes the core thread about a millisecond. */
const samplesPerPageMax = 100;
const none: PerLabel = { spam: 0, ham: 0 };

const commands: CommandTable<Turn, ModelCommand, ModelAnswers> = {
  learn(turn, { samples }) {
    const head = headOf(turn);
    const counts = { learned: 0, corrected: 0, known: 0 };
    for (const sample of samples) counts[learn(turn, head, sample)]++;
    if (counts.known < samples.length) turn.put(headKey, head);
    return counts;
  },

  forget(turn, command) {
    const head = headOf(turn);
    const prefix = command.teacher === null ? ['l'] : ['t', command.teacher];
    const rows = turn.range<number>({ prefix, limit: removedPerTurnMax });
    for (const { value } of rows) remove(turn, head, value);
    if (rows.length > 0) turn.put(headKey, head);
    const removed = (command.removed ?? 0) + rows.length;
    return rows.length < removedPerTurnMax ? { removed } : new Continue<ModelCommand>({ ...command, removed });
  },
};

const queries: CommandTable<View, ModelQuery, ModelAnswers> = {
  changes(view, { after }) {
    const { serial, removals } = headOf(view);
    // A position beyond the head means that a recovery has lost the latest changes.
    const isRestart =
      after === null || after.serial > serial || after.removals > removals || after.removals < removals - removalsKept;
    const from = isRestart ? { serial: 0, removals } : after;
    const added = view
      .range<SampleRow>({ prefix: ['s'], from: sampleKey(from.serial), limit: samplesPerPageMax })
      .map(({ key, value: { label, teacher, tokens } }) => ({ serial: Number(key[1]), label, teacher, tokens }));
    const removed = view.range<number>({ prefix: ['r'], from: removalKey(from.removals), limit: removalsKept });
    const isMore = added.length === samplesPerPageMax;
    const position = { serial: isMore ? added.at(-1)!.serial : serial, removals };
    return { isRestart, added, removedSerials: removed.map(({ value }) => value), position, isMore };
  },

  teachers: (view) =>
    view
      .range<PerLabel>({ prefix: ['n'], limit: 2 * samplesPerLabelMax })
      .map(({ key, value }) => ({ teacher: String(key[1]), ...value })),
};

export const spamModelKind: ActorKind<ModelProtocol> = {
  kind: spamModel.kind,
  rowVersion: 1,
  command: (turn, command) => runCommand(commands, turn, command),
  query: (view, query) => runCommand(queries, view, query),
};

function learn(turn: Turn, head: HeadRow, sample: OfferedSample): keyof ModelAnswers['learn'] {
  const { label, teacher, tokens, digest, atMs } = sample;
  const earlier = turn.get<DigestRow>(digestKey(digest));
  if (earlier !== undefined) {
    const [serial, earlierLabel, earlierMs] = earlier;
    const changesNothing = earlierLabel === label && !isAdoption(turn, serial, teacher);
    if (changesNothing || sample.isImplied || (atMs < earlierMs && teacher !== operator)) return 'known';
    remove(turn, head, serial);
  }
  if (teacher !== operator && countsOf(turn, teacher)[label] >= samplesPerMailboxMax) {
    removeOldest(turn, head, byTeacher(teacher, label));
  } else if (head[label] >= samplesPerLabelMax) removeOldest(turn, head, byLabel(label));
  const serial = ++head.serial;
  turn.put(sampleKey(serial), { label, teacher, tokens, digest } satisfies SampleRow);
  turn.put(digestKey(digest), [serial, label, atMs] satisfies DigestRow);
  turn.put([...byLabel(label), serial], serial);
  turn.put([...byTeacher(teacher, label), serial], serial);
  count(turn, head, sample, 1);
  return earlier === undefined || earlier[1] === label ? 'learned' : 'corrected';
}

/** A user's sample may count only for that user. When the operator confirms it, it must count for all. */
const isAdoption = (view: View, serial: number, teacher: string): boolean =>
  teacher === operator && view.get<SampleRow>(sampleKey(serial))!.teacher !== operator;

function removeOldest(turn: Turn, head: HeadRow, prefix: readonly string[]): void {
  remove(turn, head, turn.range<number>({ prefix, limit: 1 })[0]!.value);
}

function remove(turn: Turn, head: HeadRow, serial: number): void {
  const row = turn.get<SampleRow>(sampleKey(serial))!;
  turn.delete(sampleKey(serial));
  turn.delete(digestKey(row.digest));
  turn.delete([...byLabel(row.label), serial]);
  turn.delete([...byTeacher(row.teacher, row.label), serial]);
  count(turn, head, row, -1);
  turn.put(removalKey(++head.removals), serial);
  if (head.removals > removalsKept) turn.delete(removalKey(head.removals - removalsKept));
}

function count(turn: Turn, head: HeadRow, { teacher, label }: Sample, by: 1 | -1): void {
  const counts = { ...countsOf(turn, teacher) };
  counts[label] += by;
  head[label] += by;
  if (counts.spam + counts.ham === 0) turn.delete(countsKey(teacher));
  else turn.put(countsKey(teacher), counts);
}

const headOf = (view: View): HeadRow => ({ serial: 0, removals: 0, ...none, ...view.get<HeadRow>(headKey) });
const countsOf = (view: View, teacher: string): PerLabel => view.get<PerLabel>(countsKey(teacher)) ?? none;
