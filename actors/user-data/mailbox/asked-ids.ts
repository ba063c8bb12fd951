/**
 * Validates the folder ids, UIDs and MODSEQs of a request on entry. They become parts of keys, where a value such as NaN or -0
 * would break an invariant and stop the node.
 */
import { isKeyNumber } from '../../../runtime/store/keys.ts';
import type { FolderId, ModSeq, Uid, UidRange } from './protocol.ts';
import { badId } from './refusals.ts';

interface Asked {
  readonly kind: string;
  readonly folderId?: FolderId;
  readonly toFolderId?: FolderId;
  readonly uid?: Uid;
  readonly uids?: readonly Uid[] | null;
  readonly ranges?: readonly UidRange[];
  readonly afterUid?: Uid;
  readonly id?: unknown;
  readonly after?: unknown;
  /** A text is a state of JMAP. */
  readonly since?: ModSeq | string;
  readonly removedSince?: ModSeq | null;
}

/** A chain of turns goes on with the list that its first turn was given. */
const soundLists = new WeakSet<readonly Uid[]>();

/** @throws {OperationError} `badId` */
export function requireIds(asked: Asked): void {
  const { folderId = 0, toFolderId = 0, uid = 0, uids, ranges = [], afterUid = 0, since = 0, removedSince } = asked;
  const tuple = asked.id ?? asked.after;
  const areSound =
    [folderId, toFolderId, uid, afterUid, typeof since === 'string' ? 0 : since, removedSince ?? 0].every(
      isKeyNumber,
    ) &&
    (!Array.isArray(tuple) || tuple.every((part) => typeof part === 'string' || isKeyNumber(part))) &&
    (uids == null || isValidList(uids)) &&
    ranges.every((range) => range.length === 2 && range.every(isKeyNumber));
  if (!areSound) throw badId();
}

function isValidList(uids: readonly Uid[]): boolean {
  if (soundLists.has(uids)) return true;
  if (!uids.every(isKeyNumber)) return false;
  soundLists.add(uids);
  return true;
}
