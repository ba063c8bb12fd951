/** Checks that a joining node has enough free space. Writes nothing, so the data directory need not exist yet. */
import { accessSync, constants, existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { freeBytesAt } from '../../runtime/store/file-system.ts';
import type { NodeRole } from '../membership/metadata/protocol.ts';
import { diskFull, identityUnusable } from './codes.ts';

/** A witness takes no mail, so it works down to that part of `store.freeBytesMin` at which a store changes nothing any more. */
const partOfWitness = 1 / 4;

/** @returns bytes that are left for copies @throws {OperationError} `diskFull`, `identityUnusable` */
export function requireRoom(dataDirectory: string, freeBytesMin: number, role: NodeRole): number {
  const neededBytes = role === 'witness' ? freeBytesMin * partOfWitness : freeBytesMin;
  const freeBytes = freeBytesNear(resolve(dataDirectory));
  if (freeBytes < neededBytes) throw diskFull(dataDirectory, freeBytes, neededBytes);
  return freeBytes - neededBytes;
}

function freeBytesNear(path: string): number {
  if (!existsSync(path) && dirname(path) !== path) return freeBytesNear(dirname(path));
  try {
    accessSync(path, constants.W_OK);
    return freeBytesAt(path);
  } catch (cause) {
    // No key could be kept there either.
    throw identityUnusable(path, cause);
  }
}
