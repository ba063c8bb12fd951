/**
 * Searches one folder without reading any text: first in its view, then in the segments, and in the rows of what they lack.
 *
 * A message whose segment is gone or damaged is answered like one that was never indexed, so the result stays complete.
 */
import { createdOf, identityOf, mayHoldAny, takeDocuments } from '../copies.ts';
import type { Gap } from '../gaps.ts';
import type { DocumentId, NumberColumn, StringColumn } from '../index-types.ts';
import { evaluateWithGaps, indexedGaps, possibleGaps } from './doubts.ts';
import type { MailboxIndex } from './mailbox-index.ts';
import {
  evaluate,
  isViewTest,
  type Judge,
  maybe,
  mayNeedBody,
  no,
  type Plan,
  positionsOf,
  type Verdicts,
  type ViewTest,
  yes,
} from './plan.ts';
import { asksForFiles, type Group, readRows, rowGroupsOf, rowsAtOnce } from './rows.ts';
import type { FolderView, SearchRun } from './run.ts';
import { groupBySegment, type Placement, SegmentGroup } from './segment-group.ts';

/** Values by position in the folder. The numbers of a message that was removed meanwhile may be NaN. */
export interface Columns<Numbers extends NumberColumn, Strings extends StringColumn> {
  readonly numbers: Readonly<Record<Numbers, Float64Array>>;
  readonly strings: Readonly<Record<Strings, readonly (string | null)[]>>;
}

const viewMessagesAtOnce = 16_384;
/** Merges that one pass follows. It scans what a further merge takes away. */
const reloadsMax = 3;
const emailIdsAtOnce = 16_384;

export class FolderSearch {
  readonly run: SearchRun;
  readonly index: MailboxIndex;
  readonly view: FolderView;
  /** The indexed candidates by position, if the run asks for unsearched mail. `isDecided`: the searched text is known not to match. */
  readonly doubts = new Map<number, { readonly gaps: readonly Gap[]; readonly isDecided: boolean }>();
  /** The column `hasAttachment` by position, or NaN, once `filter` has needed it. It saves the read of a body. */
  hasAttachment: Float64Array | null = null;
  #placement: Placement | null = null;

  constructor(index: MailboxIndex, view: FolderView) {
    this.run = index.run;
    this.index = index;
    this.view = view;
  }

  /** Returns a verdict for each message of the folder. `maybe` requires its text. */
  async filter(plan: Plan): Promise<Verdicts> {
    const verdicts = new Uint8Array(this.view.uids.length);
    for (let from = 0; from < verdicts.length; from += viewMessagesAtOnce) {
      const count = Math.min(viewMessagesAtOnce, verdicts.length - from);
      const judged = await evaluate(plan, count, async (test, open) => {
        await this.run.rest();
        return isViewTest(test) ? this.judgeView(test, open, (i) => from + i) : new Uint8Array(count).fill(maybe);
      });
      verdicts.set(judged, from);
    }
    const judgeGroup = async (group: Group): Promise<void> => {
      const { positions } = group;
      const judge: Judge = async (test, open) => {
        await this.run.pause();
        if (isViewTest(test)) return this.judgeView(test, open, (i) => positions[i]!);
        if (asksForFiles(test)) {
          this.hasAttachment ??= new Float64Array(verdicts.length).fill(Number.NaN);
          await group.copyNumbers('hasAttachment', this.hasAttachment);
        }
        return await group.judge(test);
      };
      const judged = await evaluate(plan, positions.length, judge);
      if (this.run.unsearched !== undefined) await this.#addDoubts(group, plan, judge, judged);
      scatter(judged, positions, verdicts);
    };
    await this.#eachGroup(positionsOf(verdicts, maybe), judgeGroup, mayNeedBody(plan));
    return verdicts;
  }

  judgeView(test: ViewTest, open: Uint8Array, positionOf: (i: number) => number): Verdicts {
    const verdicts = new Uint8Array(open.length);
    const { folderId } = this.view;
    if (test.kind === 'folder')
      return verdicts.fill(test.folderIds.includes(folderId) !== (test.isOutside ?? false) ? yes : no);
    const matches = test.kind === 'flag' ? flagTest(this.view, test.flag) : test.test;
    for (let i = 0; i < open.length; i++) if (open[i] !== no && matches(positionOf(i), folderId)) verdicts[i] = yes;
    return verdicts;
  }

  async columns<Numbers extends NumberColumn, Strings extends StringColumn = never>(
    positions: Uint32Array,
    numberNames: readonly Numbers[],
    stringNames: readonly Strings[] = [],
  ): Promise<Columns<Numbers, Strings>> {
    const { length } = this.view.uids;
    const numbers = numberNames.map((name) => [name, new Float64Array(length).fill(Number.NaN)] as const);
    const strings = stringNames.map((name) => [name, Array<string | null>(length).fill(null)] as const);
    await this.#eachGroup(positions, async (group) => {
      for (const [name, target] of numbers) await group.copyNumbers(name, target);
      for (const [name, target] of strings) await group.copyStrings(name, target);
    });
    return {
      numbers: Object.fromEntries<Float64Array>(numbers) as Record<Numbers, Float64Array>,
      strings: Object.fromEntries(strings) as Record<Strings, (string | null)[]>,
    };
  }

  async placement(): Promise<Placement> {
    const { epoch } = await this.index.state();
    if (this.#placement?.epoch !== epoch) this.#placement = await this.index.placementOf(this.view);
    return this.#placement;
  }

  /** Changes the verdict to `maybe` where a gap can hide a match. */
  async #addDoubts(group: Group, plan: Plan, judge: Judge, verdicts: Verdicts): Promise<void> {
    const isIndexed = group instanceof SegmentGroup;
    const all = await (isIndexed ? indexedGaps(group) : possibleGaps(group));
    const possible = all.size === 0 ? verdicts : await evaluateWithGaps(plan, verdicts.length, judge, all);

    for (let i = 0; i < verdicts.length; i++) {
      if (verdicts[i] === yes || possible[i] === no) continue;
      const gaps = all.get(i) ?? [];
      if (isIndexed) this.doubts.set(group.positions[i]!, { gaps, isDecided: verdicts[i] === no });
      verdicts[i] = maybe;
    }
  }

  /** If a segment fails, its messages are visited again in other groups. @param positions ascending */
  async #eachGroup(positions: Uint32Array, visit: (group: Group) => Promise<void>, findsMoved = false): Promise<void> {
    let left = positions;
    for (let reloads = 0; left.length > 0 && reloads <= reloadsMax; reloads++) {
      left = await this.#visitIndexed(left, visit);
      this.run.reportUnindexed(this.view, left);
      if (findsMoved && (await this.#findMoved(left))) left = await this.#visitIndexed(left, visit);
      if (!(await this.index.reloadAfterFailure())) break;
    }
    for (const group of rowGroupsOf(this.run, this.view, left)) {
      await this.run.rest();
      await visit(group);
    }
  }

  /** Returns the positions that no segment has answered for, ascending. */
  async #visitIndexed(positions: Uint32Array, visit: (group: Group) => Promise<void>): Promise<Uint32Array> {
    const { segments } = await this.index.state();
    if (segments.length === 0) return positions;
    const placement = await this.placement();
    const left = new Uint8Array(this.view.uids.length);
    const members = groupBySegment(segments, placement.documentIds, positions, left);
    const failed = await this.index.eachSegment([...members.keys()], async (segment) => {
      await visit(await SegmentGroup.open(segment, placement, members.get(segment.entry)!, left));
    });
    for (const segment of failed) for (const at of members.get(segment)!) left[at] = maybe;
    return positionsOf(left, maybe);
  }

  /** Gives moved and copied messages the documents of their originals. Returns true if it has found any. */
  async #findMoved(positions: Uint32Array): Promise<boolean> {
    const { segments } = await this.index.state();
    if (segments.length === 0) return false;
    const { documentIds, savedSeconds } = await this.placement();
    let isFound = false;
    for (let from = 0; from < positions.length; from += emailIdsAtOnce) {
      const wanted = new Map<string, string>();
      const identities = new Map<number, string>();
      const some = positions.subarray(from, from + emailIdsAtOnce);
      for (let done = 0; done < some.length; done += rowsAtOnce) {
        const page = some.subarray(done, done + rowsAtOnce);
        const rows = await readRows(this.run, this.view, page);
        for (const at of page) {
          const message = rows.get(this.view.uids[at]!);
          if (message === undefined) continue;
          wanted.set(message.emailId, createdOf(message.emailId));
          identities.set(at, identityOf(message));
          savedSeconds[at] = Math.floor((message.savedMs ?? message.internalDateMs) / 1_000);
        }
        await this.run.rest();
      }
      const found = new Map<string, DocumentId>();
      await this.index.eachSegment(segments, async (segment) => {
        if (mayHoldAny(segment.entry, wanted)) await takeDocuments(await segment.reader(), wanted, found);
      });
      for (const [at, identity] of identities) documentIds[at] = found.get(identity) ?? documentIds[at]!;
      isFound ||= found.size > 0;
    }
    return isFound;
  }
}

function scatter(values: Verdicts, positions: Uint32Array, target: Verdicts): void {
  for (let i = 0; i < positions.length; i++) target[positions[i]!] = values[i]!;
}

function flagTest(view: FolderView, flag: string): (at: number) => boolean {
  const sought = flag.toLowerCase();
  // Most messages share a few lists of flags.
  const known = new Map<readonly string[], boolean>();
  return (at) => {
    const flags = view.flagsAt(at);
    let has = known.get(flags);
    if (has === undefined) known.set(flags, (has = flags.some((each) => each.toLowerCase() === sought)));
    return has;
  };
}
