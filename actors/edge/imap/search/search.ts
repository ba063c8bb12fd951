/**
 * SEARCH over the selected folder. Keys are evaluated cheapest first:
 *
 *     flags, UIDs        the mirror
 *     dates, From, …     cached attributes (`search-cache.ts`)
 *     BODY, TEXT         n-gram filters select candidates, which are then read
 *
 * The result equals that of reading every message. Flags, dates, sizes and common header fields need no body. A search yields
 * regularly to other sessions.
 */
import type { Uid } from '../../../user-data/mailbox/protocol.ts';
import type { MessageFacts, NumberRange } from '../mirror/selected-folder.ts';
import type { SearchKey } from '../syntax/search-keys.ts';
import { hasNumber, rangesOf, type SequenceSet } from '../syntax/sequence-set.ts';
import { blockOf, type FolderContext, messagesAtOnce, together, unlessDamaged } from './block-cache.ts';
import { type FactBlock, isKept, type TextFilters } from './fact-block.ts';
import { folded, foldedField } from '../../../user-data/search/fold.ts';
import { ngramFilterOf, mayContain, placesOf } from './ngram-filter.ts';
import { readField, readText } from '../../../user-data/search/message-text.ts';
import type { SearchCache } from './search-cache.ts';

export interface SearchContext extends FolderContext {
  /** UIDs that `$` stands for. */
  readonly saved: readonly NumberRange[];
  /** One per worker, shared by its sessions. */
  readonly memory: SearchCache;
  /** OLDER and YOUNGER count back from here. */
  readonly nowMs: number;
}

/** @returns matching UIDs, ascending. @throws {OperationError} what the core says when the mailbox cannot be reached */
export async function search(context: SearchContext, key: SearchKey): Promise<readonly Uid[]> {
  const { folder, memory } = context;
  const all = Array.from({ length: folder.messages }, (_, i) => i + 1);
  try {
    const numbers = await new Search(context).matching(key, all);
    return numbers.map((number) => folder.uidAt(number));
  } finally {
    memory.tidy();
  }
}

/** Sequence numbers, ascending. */
type Numbers = readonly number[];
type KeyOf<Kind extends SearchKey['kind']> = SearchKey & { readonly kind: Kind };

class Search {
  readonly #o: SearchContext;
  readonly #search: number;

  constructor(context: SearchContext) {
    this.#o = context;
    this.#search = context.memory.begin();
  }

  /** Those of `among` that match. */
  async matching(key: SearchKey, among: Numbers): Promise<Numbers> {
    if (among.length === 0) return among;
    await this.#o.rest();
    const { folder } = this.#o;
    switch (key.kind) {
      case 'all':
        return among;
      case 'recent':
        return among.filter((number) => folder.isRecent(number));
      case 'and':
        return await this.#all(key.keys, among);
      case 'or':
        return await this.#any(key.keys, among);
      case 'not':
        return without(among, await this.matching(key.key, among));
      case 'sequence':
      case 'uid':
        return this.#named(key.set, key.kind, among);
      case 'flag':
        return this.#flagged(key.flag, among);
      case 'modSeq':
        return among.filter((number) => folder.modSeqAt(number) >= key.modSeq);
      case 'date':
        return await this.#byFacts(among, dayTest(key));
      case 'older':
      case 'younger':
        return await this.#byFacts(among, ageTest(key, this.#o.nowMs));
      case 'larger':
      case 'smaller':
        return await this.#byFacts(among, sizeTest(key));
      case 'header':
        return await this.#byHeader(key, among);
      case 'emailId':
      case 'threadId':
        return await this.#byReading(among, (message) => message[key.kind] === key.id);
      case 'body':
      case 'text':
        return await this.#byText(key, among);
    }
  }

  async #all(keys: readonly SearchKey[], among: Numbers): Promise<Numbers> {
    let left = among;
    for (const key of [...keys].sort((a, b) => costOf(a) - costOf(b))) left = await this.matching(key, left);
    return left;
  }

  async #any(keys: readonly SearchKey[], among: Numbers): Promise<Numbers> {
    let left = among;
    for (const key of [...keys].sort((a, b) => costOf(a) - costOf(b)))
      left = without(left, await this.matching(key, left));
    return without(among, left);
  }

  #named({ isSaved, ranges }: SequenceSet, by: 'sequence' | 'uid', among: Numbers): Numbers {
    const { folder, saved } = this.#o;
    const named = isSaved ? folder.numbersIn(saved, 'uid') : folder.numbersIn(ranges, by);
    return among.filter((number) => hasNumber(named, number));
  }

  #flagged(flag: string, among: Numbers): Numbers {
    const sought = flag.toLowerCase();
    // Most messages share a few lists of flags.
    const known = new Map<readonly string[], boolean>();
    return among.filter((number) => {
      const flags = this.#o.folder.flagsAt(number);
      let has = known.get(flags);
      if (has === undefined) known.set(flags, (has = flags.some((each) => each.toLowerCase() === sought)));
      return has;
    });
  }

  /** @param testOf for a block, whether the message at a place in it matches */
  async #byFacts(among: Numbers, testOf: FactTest): Promise<Numbers> {
    const { folder, memory } = this.#o;
    const found: number[] = [];
    for (let from = 0; from < among.length; from += messagesAtOnce) {
      const numbers = among.slice(from, from + messagesAtOnce);
      const blocks = await memory.open(this.#o, this.#search, numbers);
      const tests = new Map<FactBlock, (at: number) => boolean>();
      let [block, at] = [null as FactBlock | null, 0];
      for (const number of numbers) {
        const uid = folder.uidAt(number);
        const own = blocks.get(blockOf(uid))!;
        if (own !== block) [block, at] = [own, 0];
        while (own.uids[at]! < uid) at++;
        // One that has gone while its facts were read has none.
        if (own.uids[at] !== uid) continue;
        let test = tests.get(own);
        if (test === undefined) tests.set(own, (test = testOf(own)));
        if (test(at)) found.push(number);
      }
      if (among.length > messagesAtOnce) memory.tidy();
      await this.#o.rest();
    }
    return found;
  }

  async #byHeader({ field, text }: KeyOf<'header'>, among: Numbers): Promise<Numbers> {
    const term = folded(text);
    if (isKept(field)) {
      return await this.#byFacts(among, (block) => {
        const matches = block.matches(field, term);
        return (at) => matches[at]!;
      });
    }
    const places = placesOf(term.trim());
    const candidates = await this.#candidates(among, ({ header }) => mayContain(header, places));
    return await this.#byReading(candidates, async (message) => {
      const values = await readField(this.#o.core, message, field);
      return values.some((value) => value.includes(term));
    });
  }

  async #byText({ kind, text }: KeyOf<'body' | 'text'>, among: Numbers): Promise<Numbers> {
    const { core, memory } = this.#o;
    const term = folded(text);
    const places = placesOf(term);
    const hasHeader = kind === 'text';
    const found: number[] = [];
    for (let from = 0; from < among.length; from += messagesAtOnce) {
      const numbers = among.slice(from, from + messagesAtOnce);
      const candidates = await this.#candidates(
        numbers,
        ({ header, content }) => mayContain(content, places) || (hasHeader && mayContain(header, places)),
      );
      const blocks = await memory.open(this.#o, this.#search, candidates);
      const matching = await this.#byReading(candidates, async (message) => {
        const read = await readText(core, message);
        const [header, content] = [foldedField(read.header), foldedField(read.content)];
        const block = blocks.get(blockOf(message.uid));
        if (block?.hasFilters(message.uid) === false) {
          block.setFilters(message.uid, { header: ngramFilterOf(header), content: ngramFilterOf(content) });
        }
        return content.includes(term) || (hasHeader && header.includes(term));
      });
      for (const number of matching) found.push(number);
      // Marks are most of what is remembered.
      if (among.length > messagesAtOnce) memory.tidy();
    }
    return found;
  }

  /** Those whose marks allow it, and those that have none yet. */
  async #candidates(among: Numbers, allows: (marks: TextFilters) => boolean): Promise<Numbers> {
    return await this.#byFacts(among, ({ marks }) => (at) => {
      const own = marks[at];
      return own == null || allows(own);
    });
  }

  async #byReading(among: Numbers, test: (message: MessageFacts) => boolean | Promise<boolean>): Promise<Numbers> {
    const { folder } = this.#o;
    const found: number[] = [];
    if (among.length === 0) return found;
    for await (const page of folder.read(rangesOf(among))) {
      for (const some of together(page)) {
        const matches = await Promise.all(some.map((message) => unlessDamaged(() => test(message), false)));
        some.forEach(({ uid }, i) => void (matches[i] === true && found.push(folder.sequenceOf(uid))));
        await this.#o.rest();
      }
    }
    return found;
  }
}

type FactTest = (block: FactBlock) => (at: number) => boolean;

function sizeTest({ kind, sizeBytes }: KeyOf<'larger' | 'smaller'>): FactTest {
  const isLarger = kind === 'larger';
  return ({ sizes }) =>
    (at) =>
      isLarger ? sizes[at]! > sizeBytes : sizes[at]! < sizeBytes;
}

/** RFC 5032 §2: a message of exactly that age matches both keys. */
function ageTest({ kind, seconds }: KeyOf<'older' | 'younger'>, nowMs: number): FactTest {
  const limit = Math.floor(nowMs / 1_000) - seconds;
  return ({ internalSeconds }) =>
    (at) =>
      kind === 'older' ? internalSeconds[at]! <= limit : internalSeconds[at]! >= limit;
}

/** A message without a Date was sent on no day: NaN is neither before nor after one. */
function dayTest({ of, is, day }: KeyOf<'date'>): FactTest {
  return ({ internalSeconds, sentDays }) => {
    const days = of === 'internal' ? internalSeconds.map((seconds) => Math.floor(seconds / 86_400)) : sentDays;
    if (is === 'on') return (at) => days[at] === day;
    return is === 'before' ? (at) => days[at]! < day : (at) => days[at]! >= day;
  };
}

/** What is in memory first, bodies last. */
function costOf(key: SearchKey): number {
  switch (key.kind) {
    case 'and':
    case 'or':
      return Math.max(...key.keys.map(costOf));
    case 'not':
      return costOf(key.key);
    case 'date':
    case 'older':
    case 'younger':
    case 'larger':
    case 'smaller':
      return 1;
    case 'header':
      return isKept(key.field) ? 1 : 3;
    case 'emailId':
    case 'threadId':
      return 2;
    case 'body':
    case 'text':
      return 4;
    default:
      return 0;
  }
}

function without(numbers: Numbers, others: Numbers): Numbers {
  if (others.length === 0) return numbers;
  let at = 0;
  return numbers.filter((number) => {
    while (others[at]! < number) at++;
    return others[at] !== number;
  });
}
