/** Finds the messages that do not match, but might if all of their text could be read. It reads only the index. */
import { checkedWord, type Gap, gapKinds, gapWord, gapWordStart, smallBytesMax } from '../gaps.ts';
import { evaluate, type Judge, maybe, type MessageTest, no, type Plan, type Test, type Verdicts } from './plan.ts';
import type { Group } from './rows.ts';
import type { SegmentGroup } from './segment-group.ts';

const hasWord = (term: string): MessageTest => ({ kind: 'text', field: 'attachment', term });
const isLarge: MessageTest = { kind: 'range', column: 'size', min: smallBytesMax, max: Infinity };

/** A message that passes none of these is short and plain, so an earlier version has indexed all of it. */
const suspicions: readonly MessageTest[] = [
  isLarge,
  { kind: 'range', column: 'hasAttachment', min: 1, max: 1 },
  { kind: 'text', field: 'header', term: 'multipart/encrypted' },
  { kind: 'text', field: 'content', term: '-begin pgp message-' },
];

export function hidesFrom(test: Test, gap: Gap): boolean {
  const { field } = gapKinds[gap];
  return test.kind === 'text' ? test.field === field : field === 'header' && 'field' in test;
}

/** Returns the gaps of the messages of one segment that have any, by their index in the group. */
export async function indexedGaps(group: SegmentGroup): Promise<Map<number, Gap[]>> {
  const gaps = new Map<number, Gap[]>();
  if ((await group.judge(hasWord(gapWordStart))).some((verdict) => verdict !== no)) {
    for (const gap of Object.keys(gapKinds) as Gap[]) {
      const verdicts = await group.judge(hasWord(gapWord(gap)));
      for (let i = 0; i < verdicts.length; i++) if (verdicts[i] !== no) gaps.set(i, [...(gaps.get(i) ?? []), gap]);
    }
  }

  const checked = await group.judge(hasWord(checkedWord));
  for (const test of checked.includes(no) ? suspicions : []) {
    const verdicts = await group.judge(test);
    for (let i = 0; i < verdicts.length; i++) if (checked[i] === no && verdicts[i] !== no) gaps.set(i, ['oldIndex']);
  }

  for (const [i, verdict] of (await group.outdated()).entries())
    if (verdict !== no) gaps.set(i, [...new Set<Gap>(gaps.get(i)).add('oldIndex')]);
  return gaps;
}

/** The text of unindexed mail is read in any case. A large message must also be checked for a long header. */
export async function possibleGaps(group: Group): Promise<Map<number, Gap[]>> {
  const verdicts = [...(await group.judge(isLarge))];
  return new Map(verdicts.flatMap((verdict, i) => (verdict === no ? [] : [[i, ['longHeader']]])));
}

/** As `evaluate`, but a term that is not found may be in a gap. */
export function evaluateWithGaps(
  plan: Plan,
  count: number,
  judge: Judge,
  gaps: ReadonlyMap<number, readonly Gap[]>,
): Promise<Verdicts> {
  return evaluate(plan, count, async (test, open) => {
    const verdicts = await judge(test, open);
    for (const [i, own] of gaps) if (verdicts[i] === no && own.some((gap) => hidesFrom(test, gap))) verdicts[i] = maybe;
    return verdicts;
  });
}
