/**
 * Decides the messages that the index cannot decide, from their kept text or their bodies. A message is read at most once,
 * however many terms the search has.
 */
import { OperationError } from '../../../../runtime/base/errors.ts';
import type { CoreApi } from '../../../../runtime/threads/core-api.ts';
import { unpackRoot } from '../../../mail/mime/packed.ts';
import type { Message } from '../../mailbox/protocol.ts';
import { foldedField, termTest } from '../fold.ts';
import { type Gap, smallBytesMax, withCuts } from '../gaps.ts';
import type { TextField } from '../index-types.ts';
import { decodeText, type MessageText, openMessage, readField, readText, showsFiles } from '../message-text.ts';
import { hidesFrom } from './doubts.ts';
import { FolderSearch } from './folder-search.ts';
import type { MailboxIndex } from './mailbox-index.ts';
import { evaluate, isViewTest, maybe, type MessageTest, no, type Plan, positionsOf, yes } from './plan.ts';
import { batchesOf, damageFor, matchesFacts, readRows, type RowFacts, rowFactsOf, rowsAtOnce } from './rows.ts';
import { allFinished } from './run.ts';

export interface Candidate {
  readonly folder: FolderSearch;
  readonly at: number;
  readonly message: Message;
  /** False if the text of the header is not needed. */
  readonly withHeader?: boolean;
}

const noText: MessageText = { header: '', content: '', attachment: '' };
/** Decoding this much takes about a millisecond. */
const ownTurnBytes = 16 * 1024;

/** Returns the positions of all matching messages, ascending. */
export async function findAll(folder: FolderSearch, plan: Plan): Promise<Uint32Array> {
  const verdicts = await folder.filter(plan);
  const open = positionsOf(verdicts, maybe);
  const withHeader = readsField(plan, 'header');
  let next = 0;
  let hasFailed = false;
  const verifyPages = async (): Promise<void> => {
    try {
      while (next < open.length) {
        const places = Array.from(open.subarray(next, next + rowsAtOnce), (at) => ({ folder, at, withHeader }));
        next += rowsAtOnce;
        for (const batch of await candidateBatches(places)) {
          if (hasFailed) return;
          await examine(batch, plan, async (reading, { at }) => {
            if (await reading.matches()) verdicts[at] = yes;
          });
        }
      }
    } catch (error) {
      hasFailed = true;
      throw error;
    }
  };
  await allFinished(Array.from({ length: folder.run.batchesAtOnce }, verifyPages));
  return positionsOf(verdicts, yes);
}

/** Skips a message whose text cannot be read at the moment. */
export async function readTexts(
  index: MailboxIndex,
  messages: readonly Message[],
  plan: Plan,
  use: (message: Message, text: MessageText) => void,
): Promise<void> {
  const candidates = [...Map.groupBy(messages, ({ folderId }) => folderId)].flatMap(([folderId, own]) => {
    const uids = Uint32Array.from(own, ({ uid }) => uid).sort();
    // The view serves only to find kept text.
    const folder = new FolderSearch(index, { folderId, uidValidity: 0, uids, flagsAt: () => [] });
    return own.map((message) => ({ folder, at: uids.indexOf(message.uid), message }));
  });
  for (const batch of batchesOf(candidates, ({ message }) => message.sizeBytes)) {
    await examine(batch, plan, async (reading, { message }) => {
      const text = await reading.textOrNull();
      await index.run.nextTurn();
      if (text !== null) use(message, text);
    });
  }
}

/** Returns the matching ones of messages that need not be in a folder. It reads them, and does not use the index. */
export async function scanMessages(index: MailboxIndex, messages: readonly Message[], plan: Plan): Promise<Message[]> {
  const found: Message[] = [];
  const matches = async (message: Message): Promise<Message[]> => {
    const { folderId, uid, flags } = message;
    const folder = new FolderSearch(index, {
      folderId,
      uidValidity: 0,
      uids: Uint32Array.of(uid),
      flagsAt: () => flags,
    });
    return (await new MessageReading({ folder, at: 0, message }, plan, null).matches()) ? [message] : [];
  };
  for (const batch of batchesOf(messages, ({ sizeBytes }) => sizeBytes))
    found.push(...(await index.run.withPermit('bodies', () => allFinished(batch.map(matches)))).flat());
  return found;
}

/** Adds the rows, drops the messages that were removed, and keeps the order. */
export async function candidateBatches<Place extends Omit<Candidate, 'message'>>(
  places: readonly Place[],
): Promise<Iterable<readonly (Place & Candidate)[]>> {
  const rows = new Map<FolderSearch, ReadonlyMap<number, Message>>();
  for (const [folder, own] of Map.groupBy(places, (place) => place.folder))
    rows.set(folder, await readRows(folder.run, folder.view, Uint32Array.from(own, ({ at }) => at).sort()));
  const candidates = places.flatMap((place) => {
    const message = rows.get(place.folder)!.get(place.folder.view.uids[place.at]!);
    return message === undefined ? [] : [{ ...place, message }];
  });
  return batchesOf(candidates, ({ message }) => message.sizeBytes);
}

/** Runs `use` for all candidates of a batch at once. */
export async function examine<Item extends Candidate, Result>(
  batch: readonly Item[],
  plan: Plan,
  use: (reading: MessageReading, candidate: Item) => Promise<Result>,
): Promise<Result[]> {
  const { run, index } = batch[0]!.folder;
  const ids: number[] = [];
  for (const { folder, at } of batch)
    ids.push(folder.doubts.get(at)?.isDecided === true ? 0 : (await folder.placement()).documentIds[at]!);
  return await run.withPermit('bodies', async () => {
    const kept = await index.keptTexts(ids);
    return await allFinished(
      batch.map((each, i) => use(new MessageReading(each, plan, kept.get(ids[i]!) ?? null), each)),
    );
  });
}

class MessageReading {
  readonly #candidate: Candidate;
  readonly #plan: Plan;
  readonly #kept: Uint8Array | null;
  readonly #termTests: Partial<Record<TextField, (term: string) => boolean>> = {};
  readonly #fields = new Map<string, readonly string[]>();
  #facts: RowFacts | null = null;
  #hasAttachment: Promise<number> | null = null;
  /** Kept text does not say what it lacks. */
  #text: (MessageText & { readonly gaps?: readonly Gap[] }) | null = null;
  #gaps: readonly Gap[] | null = null;
  /** The last read from the start of the body, which the text and the header fields share. */
  #start: { readonly length: number | undefined; readonly bytes: Uint8Array } | null = null;

  constructor(candidate: Candidate, plan: Plan, kept: Uint8Array | null) {
    this.#candidate = candidate;
    this.#plan = plan;
    const { folder, at } = candidate;
    // Without its segment, only the body says what the text lacks.
    this.#kept = folder.run.unsearched === undefined || folder.doubts.has(at) ? kept : null;
  }

  async matches(): Promise<boolean> {
    const { folder, at, message } = this.#candidate;
    const { damaged, unsearched } = folder.run;
    const doubt = folder.doubts.get(at);
    if (doubt?.isDecided !== true) {
      if ((await this.#verdict(false)) === yes || damaged?.has(message) === true) return true;
      if (unsearched === undefined) return false;
      if ((await this.#verdict(true)) === no) return damaged?.has(message) === true;
    }

    unsearched?.set(message, this.#gaps ?? doubt!.gaps);
    return true;
  }

  /** @param withGaps true if a term that is not found may be in a gap */
  async #verdict(withGaps: boolean): Promise<number> {
    const { folder, at } = this.#candidate;
    const [verdict] = await evaluate(this.#plan, 1, async (test, open) => {
      await folder.run.pause();
      if (isViewTest(test)) return folder.judgeView(test, open, () => at);
      if (await this.#passes(test)) return Uint8Array.of(yes);
      return Uint8Array.of(withGaps && (await this.#hasGapFor(test)) ? maybe : no);
    });
    return verdict!;
  }

  async #hasGapFor(test: MessageTest): Promise<boolean> {
    const { folder, at, message } = this.#candidate;
    if (test.kind !== 'text') {
      if (!hidesFrom(test, 'longHeader') || message.sizeBytes <= smallBytesMax) return false;
      const root = message.structure === null ? null : unpackRoot(message.structure);
      if (root !== null && root.contentFrom <= smallBytesMax) return false;
    }

    const { content, attachment } = await this.text();
    // Folding cannot expand a small text beyond its limit.
    const foldedIfLong = (text: string): string => (text.length > smallBytesMax ? foldedField(text) : '');
    this.#gaps ??= withCuts(this.#text?.gaps ?? folder.doubts.get(at)?.gaps ?? [], {
      content: foldedIfLong(content),
      attachment: foldedIfLong(attachment),
    });
    return this.#gaps.some((gap) => hidesFrom(test, gap));
  }

  /** The text of a damaged or removed body is empty. @throws {OperationError} a transient error */
  async text(): Promise<MessageText> {
    const { folder, message, withHeader = true } = this.#candidate;
    if (this.#text === null && this.#kept !== null) {
      await folder.run.nextTurn();
      this.#text = decodeText(this.#kept);
    }
    this.#text ??= await this.#unlessDamaged(
      readText(this.#bodies, message, { withHeader, withAttachments: readsField(this.#plan, 'attachment') }),
      noText,
    );
    return this.#text;
  }

  /** Returns null if the text cannot be read at the moment. */
  async textOrNull(): Promise<MessageText | null> {
    try {
      return await this.text();
    } catch (error) {
      if (error instanceof OperationError) return null;
      throw error;
    }
  }

  async #passes(test: MessageTest): Promise<boolean> {
    const { folder, message } = this.#candidate;
    if (test.kind === 'text')
      return (this.#termTests[test.field] ??= termTest((await this.text())[test.field]))(test.term);
    if (test.kind === 'range' && test.column === 'hasAttachment') {
      const value = await (this.#hasAttachment ??= this.#readHasAttachment());
      return value >= test.min && value <= test.max;
    }
    if (test.kind !== 'header') {
      this.#facts ??= await rowFactsOf(folder.run, message);
      const damage = damageFor(folder.run, test, this.#facts);
      if (damage !== null) folder.run.damaged?.set(message, damage);
      return matchesFacts(test, this.#facts);
    }
    const values =
      this.#fields.get(test.field) ?? (await this.#unlessDamaged(readField(this.#bodies, message, test.field), []));
    this.#fields.set(test.field, values);
    return values.some((value) => value.includes(test.term));
  }

  async #readHasAttachment(): Promise<number> {
    const { folder, at, message } = this.#candidate;
    const known =
      folder.hasAttachment?.[at] ?? (this.#facts ??= await rowFactsOf(folder.run, message)).numbers.hasAttachment;
    if (!Number.isNaN(known)) return known;
    return Number(await this.#unlessDamaged(openMessage(this.#bodies, message).then(showsFiles), false));
  }

  /** One body that is lost does not hide the other messages. */
  async #unlessDamaged<Result>(reading: Promise<Result>, otherwise: Result): Promise<Result> {
    try {
      return await reading;
    } catch (error) {
      if (!(error instanceof OperationError) || error.transient) throw error;
      this.#candidate.folder.run.damaged?.set(this.#candidate.message, error.data);
      return otherwise;
    }
  }

  readonly #bodies: Pick<CoreApi, 'readBody'> = {
    readBody: async (hash, range) => {
      const { run } = this.#candidate.folder;
      const isStart = (range?.offset ?? 0) === 0;
      if (isStart && this.#start !== null && this.#start.length === range?.length) return this.#start.bytes;
      const bytes = await run.core.readBody(hash, range);
      if (isStart) this.#start = { length: range?.length, bytes };
      if (bytes.length >= ownTurnBytes) await run.nextTurn();
      return bytes;
    },
  };
}

function readsField(plan: Plan, field: TextField): boolean {
  if (plan.kind === 'and') return plan.plans.some((each) => readsField(each, field));
  return plan.kind === 'not' ? readsField(plan.plan, field) : plan.kind === 'text' && plan.field === field;
}
