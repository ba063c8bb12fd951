/**
 * The messages of a folder in UID order, at 16 bytes each: UID, MODSEQ and flags.
 *
 * Positions in an instance never change. New messages are appended and flags are updated in place. A removal creates a new
 * instance.
 */
import type { ModSeq, Uid } from '../mailbox/protocol.ts';
import type { FlagSets } from './flag-sets.ts';

/** In the place of flags: the message has gone. */
export const gone = 0xffff_ffff;

const bytesEach = 16;
/** So many changes at once are a folder that is read for the first time: it grows slowly from then on. */
const firstReadMin = 1_000;
const firstCapacity = 4;

export class MessageColumns {
  length = 0;
  uids = new Uint32Array(0);
  modSeqs = new Float64Array(0);
  /** Indexes into `sets`. */
  flags = new Uint32Array(0);
  sets: FlagSets;

  constructor(sets: FlagSets, capacity = 0) {
    this.sets = sets;
    if (capacity > 0) this.#reserve(capacity);
  }

  push(uid: Uid, modSeq: ModSeq, flags: number): void {
    const at = this.length;
    if (at === this.uids.length) this.#reserve(Math.max(firstCapacity, Math.ceil(at * 1.5)));
    this.uids[at] = uid;
    this.modSeqs[at] = modSeq;
    this.flags[at] = flags;
    this.length++;
  }

  /** 0: there is none. */
  get lastUid(): Uid {
    return this.length === 0 ? 0 : this.uids[this.length - 1]!;
  }

  /** The first place whose UID is not lower; `length` when there is none. */
  placeOf(uid: Uid): number {
    const { uids } = this;
    let [low, high] = [0, this.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (uids[middle]! < uid) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** -1: there is none. */
  indexOf(uid: Uid): number {
    const at = this.placeOf(uid);
    return at < this.length && this.uids[at] === uid ? at : -1;
  }

  /** Gives back what `push` took in advance. */
  trim(): void {
    if (this.uids.length > this.length) this.#reserve(this.length);
  }

  renumber(sets: FlagSets, index: (flags: number) => number): void {
    for (let at = 0; at < this.length; at++) this.flags[at] = index(this.flags[at]!);
    this.sets = sets;
  }

  #reserve(capacity: number): void {
    const { uids, modSeqs, flags, length } = this;
    const buffer = new ArrayBuffer(capacity * bytesEach);
    this.modSeqs = new Float64Array(buffer, 0, capacity);
    this.uids = new Uint32Array(buffer, capacity * 8, capacity);
    this.flags = new Uint32Array(buffer, capacity * 12, capacity);
    this.modSeqs.set(modSeqs.subarray(0, length));
    this.uids.set(uids.subarray(0, length));
    this.flags.set(flags.subarray(0, length));
  }
}

/**
 * Takes changes over.
 * @param changes in the order of the feed, of one message any number; `gone` in the place of flags for a removal
 * @returns `messages`, or another object when one of them has gone
 */
export function applied(messages: MessageColumns, changes: MessageColumns): MessageColumns {
  const sorted = byUid(changes);
  if (keepsPlaces(messages, sorted)) {
    for (let i = 0; i < sorted.length; i++) {
      const [uid, modSeq, flags] = [sorted.uids[i]!, sorted.modSeqs[i]!, sorted.flags[i]!];
      const at = uid > messages.lastUid ? -1 : messages.indexOf(uid);
      if (at >= 0) {
        messages.modSeqs[at] = modSeq;
        messages.flags[at] = flags;
      } else if (flags !== gone) messages.push(uid, modSeq, flags);
    }
    if (sorted.length >= firstReadMin) messages.trim();
    return messages;
  }
  return merged(messages, sorted);
}

/**
 * Copies the last known flags and MODSEQ of removed messages into an older list. A session that still numbers these messages may
 * have reported that state, and a MODSEQ must never decrease (RFC 7162 §3.1).
 * @param latest the list to which `changes` were applied
 */
export function keepLastState(older: MessageColumns, latest: MessageColumns, changes: MessageColumns): void {
  for (let i = 0; i < changes.length; i++) {
    if (changes.flags[i] !== gone) continue;
    const [from, to] = [latest.indexOf(changes.uids[i]!), older.indexOf(changes.uids[i]!)];
    if (from < 0 || to < 0) continue;
    older.modSeqs[to] = latest.modSeqs[from]!;
    older.flags[to] = older.sets.indexOf(latest.sets.at(latest.flags[from]!));
  }
}

/** No message goes, and none comes between others. The latter happens only to a folder that is read for the first time. */
function keepsPlaces(messages: MessageColumns, changes: MessageColumns): boolean {
  const last = messages.lastUid;
  for (let i = 0; i < changes.length; i++) {
    const isKnown = messages.indexOf(changes.uids[i]!) >= 0;
    const isGone = changes.flags[i] === gone;
    if (isKnown ? isGone : !isGone && changes.uids[i]! <= last) return false;
  }
  return true;
}

function merged(messages: MessageColumns, changes: MessageColumns): MessageColumns {
  const result = new MessageColumns(messages.sets, messages.length + changes.length);
  let at = 0;
  const keepUpTo = (end: number): void => {
    const to = result.length;
    result.uids.set(messages.uids.subarray(at, end), to);
    result.modSeqs.set(messages.modSeqs.subarray(at, end), to);
    result.flags.set(messages.flags.subarray(at, end), to);
    result.length += end - at;
    at = end;
  };
  for (let i = 0; i < changes.length; i++) {
    const uid = changes.uids[i]!;
    keepUpTo(messages.placeOf(uid));
    if (at < messages.length && messages.uids[at] === uid) at++;
    if (changes.flags[i] !== gone) result.push(uid, changes.modSeqs[i]!, changes.flags[i]!);
  }
  keepUpTo(messages.length);
  result.trim();
  return result;
}

/** Each message once, as it was last. */
function byUid(changes: MessageColumns): MessageColumns {
  const { length, uids } = changes;
  let isSorted = true;
  for (let i = 1; i < length && isSorted; i++) isSorted = uids[i - 1]! < uids[i]!;
  if (isSorted) return changes;
  // UID and place in one number: below 2 ^ 53 for 2 million changes, which is more than are collected.
  const order = new Float64Array(length);
  for (let i = 0; i < length; i++) order[i] = uids[i]! * placesMax + i;
  order.sort();
  const sorted = new MessageColumns(changes.sets, length);
  for (let i = 0; i < length; i++) {
    const at = order[i]! % placesMax;
    const isLast = i + 1 === length || Math.floor(order[i + 1]! / placesMax) !== uids[at];
    if (isLast) sorted.push(uids[at]!, changes.modSeqs[at]!, changes.flags[at]!);
  }
  return sorted;
}

const placesMax = 2 ** 21;
/** Of one `applied`. */
export const changesMax = 1_000_000;
