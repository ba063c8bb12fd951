/**
 * Where everything lies in the one ordered keyspace, and how a key becomes bytes.
 *
 * A key is an array of strings and numbers, encoded by `ordered-binary` (the encoding that lmdb itself uses), so
 * that bytewise order is the order of the arrays. In memory it is a *binary string* (one character a byte): it can be
 * a Map key, it compares like its bytes, and a prefix can be encoded once and kept.
 */
import { fromBufferKey, toBufferKey } from 'ordered-binary';
import type { Branded, ShardId } from '../base/ids.ts';
import { invariant } from '../base/invariant.ts';

export type RowKey = Branded<string, 'RowKey'>;
/** See `isKeyText` and `isKeyNumber` for what may be one: what comes from outside is checked before it is in a key. */
export type KeyPart = string | number;

/** One letter a keyspace. A letter once used is never given another meaning. */
export const keyspace = {
  /** ['m', name]: format version, cluster id, node id, shard count */
  meta: 'm',
  /** ['l', batch]: one row a group commit, with the heads of its log entries; ['l', batch, 1]: what they hold */
  log: 'l',
  /** ['a']: the last batch of the log that is in the tree; ['a', shard]: where the shard's state was then */
  applied: 'a',
  /** ['s', shard, kind, actor key, ...the actor's own parts] */
  state: 's',
  /** ['t', shard, due ms, kind, actor key, timer name] */
  timer: 't',
  /** ['n', shard, kind, actor key, timer name]: when that timer is due */
  timerName: 'n',
  /** ['o', source shard, target shard, sequence]: a notice on its way */
  outbox: 'o',
  /** ['p', source shard, target shard]: last sequence given out */
  outboxHead: 'p',
  /** ['i', target shard, source shard]: last sequence applied */
  inbox: 'i',
  /** ['d', shard, caller, slot]: the answer that a command got */
  dedup: 'd',
  /** ['e', shard, subject, entry index]: a line of a mail's history */
  event: 'e',
  /** ['x', shard, entry index]: a notice that failed for good */
  deadLetter: 'x',
  /** ['b', number, chunk]: the bytes of a body, in the order in which bodies came */
  body: 'b',
  /** ['r', hash]: a body's number; ['r', hash, shard, kind, actor key, tag]: who needs it */
  bodyReference: 'r',
  /** ['g', hash]: a body that may have lost its last reference */
  bodyGarbage: 'g',
  /** ['u', hash]: a body that is here in part, or whole and not named by any entry yet */
  staged: 'u',
  /** ['h', shard]: a replica's Raft state that is not in its log: term, vote, configuration, a copy under way */
  replica: 'h',
} as const;

/**
 * U+0000 separates the parts; `ordered-binary` escapes it and U+0001 to U+0004 in short strings and not in long ones, so
 * that such strings neither keep their order nor always come back. A lone surrogate (with the flag `u` that is one
 * outside of a pair) has no bytes in UTF-8.
 */
const unorderable = /[\0-\x04\ud800-\udfff]/u;

/** Whether `text` can be part of a key. */
export function isKeyText(text: string): boolean {
  return !unorderable.test(text);
}

/** Whether `value` can be part of a key: NaN and the infinities have no place in an order, and -0 gets that of a text. */
export function isKeyNumber(value: number): boolean {
  return Number.isFinite(value) && !Object.is(value, -0);
}

/**
 * The library's encoding. What nearly all keys are made of, printable ASCII and numbers from 0 on, is put together here,
 * since a call of the library takes a pooled buffer, a view of it and a decoding: a mail has some thirty keys on each node.
 */
export function rowKey(parts: readonly KeyPart[]): RowKey {
  return encodeParts([], parts);
}

/** `join` makes a flat string. A concatenated one would be flattened at its first use, and stay slower to read and to compare. */
function encodeParts(encoded: string[], parts: readonly KeyPart[]): RowKey {
  for (let at = 0; at < parts.length; at++) {
    const part = parts[at]!;
    encoded.push(typeof part === 'number' ? (smallNumberInKey(part) ?? numberInKey(part)) : textInKey(part));
  }
  return encoded.join('\0') as RowKey;
}

function textInKey(text: string): string {
  if (isPrintable(text)) return text;
  invariant(isKeyText(text), 'a text in a key is well-formed and without U+0000 to U+0004');
  return toBufferKey([text]).toString('latin1');
}

/** Such a text is its own bytes. An empty one is not. */
function isPrintable(text: string): boolean {
  const { length } = text;
  for (let at = 0; at < length; at++) {
    // V8 has many kinds of string. After it has seen five here, `text.charCodeAt` would be a slow lookup.
    const code = String.prototype.charCodeAt.call(text, at);
    if (code < 0x20 || code > 0x7e) return false;
  }
  return length > 0;
}

const float = new DataView(new ArrayBuffer(8));

/** Nine bytes: four bits that say "not negative", and those of the number as a double, the highest first. */
function numberInKey(value: number): string {
  invariant(isKeyNumber(value), 'a number in a key is finite and not -0');
  if (value < 0) return toBufferKey([value]).toString('latin1');
  float.setFloat64(0, value);
  const high = float.getUint32(0);
  const low = float.getUint32(4);
  // biome-ignore format: one byte after the other
  return String.fromCharCode(
    0x10 | (high >>> 28), (high >>> 20) & 0xff, (high >>> 12) & 0xff, (high >>> 4) & 0xff, ((high << 4) | (low >>> 28)) & 0xff,
    (low >>> 20) & 0xff, (low >>> 12) & 0xff, (low >>> 4) & 0xff, (low << 4) & 0xff,
  );
}

/** Shards and folders have such numbers, and nearly every key has one of them. */
const smallNumbers: readonly string[] = Array.from({ length: 257 }, (_, value) => numberInKey(value));

/** Leaves out 0, which cannot be told from -0 as an index. */
const smallNumberInKey = (value: number): string | undefined =>
  value > 0 && value < smallNumbers.length && Number.isInteger(value) ? smallNumbers[value] : undefined;

/** The key whose parts are those of `prefix` and then `parts`. */
export function joinKey(prefix: RowKey, parts: readonly KeyPart[]): RowKey {
  return parts.length === 0 ? after(prefix) : encodeParts([prefix], parts);
}

export function keyParts(key: RowKey): KeyPart[] {
  const parts = fromBufferKey(Buffer.from(key, 'latin1')) as KeyPart | KeyPart[];
  return Array.isArray(parts) ? parts : [parts];
}

/** Bounds of all keys that have `prefix` and at least one part more. */
export function below(prefix: RowKey): { readonly start: RowKey; readonly end: RowKey } {
  return { start: `${prefix}\0` as RowKey, end: `${prefix}\x01` as RowKey };
}

/** The smallest key that sorts behind `key`. */
export function after(key: RowKey): RowKey {
  return `${key}\0` as RowKey;
}

export const statePrefix = (shard: ShardId, kind: string, actorKey: string): RowKey =>
  rowKey([keyspace.state, shard, kind, actorKey]);
