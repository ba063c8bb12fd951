/**
 * Encrypts the text of a small file in the data directory, such as a private key.
 *
 * The result is one line: a prefix, and the sealed text in base64. It is bound to the file's name within the directory. Text
 * without the prefix is read as it is, because files are written in clear until the directory has a key.
 */
import { join, resolve } from 'node:path';
import { refused } from '../../base/errors.ts';
import { dataFileDamaged } from '../store-errors.ts';
import { filesSealerOf } from './files-key.ts';

const prefix = 'ringpost-encrypted-1:';

const contextOf = (name: string): Buffer => Buffer.from(`file ${name}`);

export const isSealedText = (text: string): boolean => text.startsWith(prefix);

/** Returns the text unchanged if it is already sealed or the directory has no key. */
export function sealText(dataPath: string, name: string, text: string): string {
  const sealer = filesSealerOf(dataPath);
  if (sealer === undefined || isSealedText(text)) return text;
  return `${prefix}${sealer.seal(Buffer.from(text), contextOf(name)).toString('base64')}\n`;
}

/** @throws {OperationError} `fileEncrypted`, `dataFileDamaged` */
export function openText(dataPath: string, name: string, text: string): string {
  if (!isSealedText(text)) return text;
  const path = join(resolve(dataPath), name);
  const sealer = filesSealerOf(dataPath);
  if (sealer === undefined) {
    throw refused('fileEncrypted', {
      problem: `${path} is encrypted, and its key is not available.`,
      fix: 'set store.keyFile, and check that store-keys.json of the same node is in the data directory.',
    });
  }
  const plain = sealer.open(Buffer.from(text.slice(prefix.length), 'base64'), contextOf(name));
  if (plain === undefined) throw dataFileDamaged(path, 'it fails authentication');
  return plain.toString();
}

/** As `openText`, for a check that can do without the content: the text stays sealed if this process has no key. */
export const openTextIfUnlocked = (dataPath: string, name: string, text: string): string =>
  filesSealerOf(dataPath) === undefined ? text : openText(dataPath, name, text);
