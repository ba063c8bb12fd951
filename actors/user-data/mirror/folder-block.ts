/**
 * The codec of a folder block, which lists the messages in one range of UIDs. This format is stored on disk.
 *
 * A block is the MessagePack array `[format, flag sets, ...columns]`. A column holds the differences between neighbours, which
 * mostly take one byte. The row that stores the block has the checksum.
 */
import { pack, unpack } from '../../../runtime/codec/codec.ts';
import type { ModSeq, Uid } from '../mailbox/protocol.ts';

const format = 1;
export const uidsPerBlock = 1024;
/** Without this bound, the keywords of one block could exceed what a turn may write. */
const flagBytesMax = 32 * 1024;

/** Replaces the flags of a message if they do not fit into its block. It is not a valid flag. */
export const omittedFlags = '*';

export const blockOf = (uid: Uid): number => Math.floor(uid / uidsPerBlock);

export interface BlockEntry {
  readonly uid: Uid;
  readonly modSeq: ModSeq;
  readonly flags: readonly string[];
  /** An integer: `savedMs`, or else `internalDateMs`, in seconds. */
  readonly savedSeconds: number;
  /** 0 if the message is not indexed. */
  readonly documentId: number;
}

/** The entries in columns, in UID order. */
export interface FolderBlock {
  readonly uids: readonly Uid[];
  readonly modSeqs: readonly ModSeq[];
  /** Indexes into `flagSets`. */
  readonly flags: readonly number[];
  readonly flagSets: readonly (readonly string[])[];
  readonly savedSeconds: readonly number[];
  readonly documentIds: readonly number[];
}

/** @param entries with distinct UIDs, in any order */
export function encodeBlock(entries: Iterable<BlockEntry>): Uint8Array {
  const sorted = [...entries].sort((a, b) => a.uid - b.uid);
  const sets = new Map<string, number>();
  let flagBytes = 0;
  const setOf = ({ flags }: BlockEntry): number => {
    let text = flags.join(' ');
    if (!sets.has(text) && flagBytes + text.length > flagBytesMax) text = omittedFlags;
    if (!sets.has(text)) {
      sets.set(text, sets.size);
      flagBytes += text.length;
    }
    return sets.get(text)!;
  };
  const columns = [
    sorted.map(({ uid }) => uid),
    sorted.map(({ modSeq }) => modSeq),
    sorted.map(setOf),
    sorted.map(({ savedSeconds }) => savedSeconds),
    sorted.map(({ documentId }) => documentId),
  ].map((column) => column.map((value, at) => value - (column[at - 1] ?? 0)));
  // `pack` returns a view of a shared buffer, all of which would be copied to another thread.
  return new Uint8Array(pack([format, [...sets.keys()], ...columns]));
}

/** Returns null for a corrupt row or an unknown format. */
export function decodeBlock(bytes: Uint8Array | null): FolderBlock | null {
  let parts: unknown;
  try {
    parts = bytes === null ? null : unpack(bytes);
  } catch {
    return null;
  }
  if (!Array.isArray(parts) || parts.length !== 7 || parts[0] !== format) return null;
  const [, sets, uids, modSeqs, flags, savedSeconds, documentIds] = parts as unknown[];
  if (!Array.isArray(sets) || !sets.every((set) => typeof set === 'string') || !Array.isArray(uids)) return null;
  const { length } = uids;
  const isValid =
    uids.every((step) => typeof step === 'number' && step > 0) &&
    sumUp(uids, length, 1, 0xffff_ffff) &&
    sumUp(modSeqs, length, 0, Infinity) &&
    sumUp(flags, length, 0, sets.length - 1) &&
    sumUp(savedSeconds, length, -Infinity, Infinity) &&
    sumUp(documentIds, length, 0, Infinity);
  if (!isValid) return null;
  const flagSets = sets.map((set) => (set === '' ? [] : set.split(' ')));
  return { uids, modSeqs, flags, flagSets, savedSeconds, documentIds };
}

/** Replaces differences by values, in place. Returns false unless they are `length` integers within the bounds. */
function sumUp(column: unknown, length: number, min: number, max: number): column is number[] {
  if (!Array.isArray(column) || column.length !== length) return false;
  for (let at = 0, value = 0; at < length; at++) {
    if (!Number.isInteger(column[at])) return false;
    value += column[at] as number;
    if (value < min || value > max) return false;
    column[at] = value;
  }
  return true;
}

export function entriesOf({ uids, modSeqs, flags, flagSets, savedSeconds, documentIds }: FolderBlock): BlockEntry[] {
  return uids.map((uid, at) => ({
    uid,
    modSeq: modSeqs[at]!,
    flags: flagSets[flags[at]!]!,
    savedSeconds: savedSeconds[at]!,
    documentId: documentIds[at]!,
  }));
}
