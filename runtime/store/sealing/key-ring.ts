/**
 * The data keys of a node, wrapped by the operator's key in the file `store-keys.json` of the data directory.
 *
 * The ring is a file of its own so that a wrong key is found before the directory is locked or LMDB is opened, both of which
 * write. Every change replaces the file atomically and is durable before it takes effect. Changes need the directory's lock.
 */
import { createSecretKey, type KeyObject } from 'node:crypto';
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { invariant } from '../../base/invariant.ts';
import { keyBytes } from '../../base/key-text.ts';
import type { Random } from '../../base/random.ts';
import { syncDirectory } from '../data-directory.ts';
import { dataDirectoryUnusable, dataFileDamaged } from '../store-errors.ts';
import { storeKeyMissing, storeKeyWrong } from './errors.ts';
import { setFilesKey } from './files-key.ts';
import { type DataKeys, keyIdMax } from './frame.ts';
import { Sealer } from './sealer.ts';
import type { StoreKey } from './store-key.ts';

export const keyRingName = 'store-keys.json';
/** The name of the key for files beside the store. The other keys are named by their ID. */
const filesKeyName = 'files';

/** For the fingerprint of each operator's key that opens the ring: the wrapped keys by name, in base64. */
type Wrappings = Readonly<Record<string, Readonly<Record<string, string>>>>;

export class KeyRing implements DataKeys {
  readonly #dataPath: string;
  readonly #random: Random;
  #storeKeys: readonly StoreKey[];
  #keys: ReadonlyMap<string, KeyObject>;
  /** The content of the file. During a rotation it includes a wrapping whose key this process may not have. */
  #wrappings: Wrappings;
  #sealers: (Sealer | undefined)[] = [];
  readonly #awaitingFilesKey: (() => void)[] = [];

  /**
   * Reads the ring, and writes nothing. It is empty if the directory has none. This process can then use the encrypted files.
   * @throws {OperationError} `storeKeyMissing`, `storeKeyWrong`, `dataFileDamaged`
   */
  constructor(dataPath: string, storeKey: StoreKey | undefined, random: Random) {
    this.#dataPath = dataPath;
    this.#random = random;
    this.#storeKeys = storeKey === undefined ? [] : [storeKey];
    ({ keys: this.#keys, wrappings: this.#wrappings } = unwrap(dataPath, storeKey, random));
    setFilesKey(dataPath, undefined);
    this.whenFilesKey(() => setFilesKey(dataPath, this.filesKey));
  }

  /** The operator's key, if one is configured. */
  get storeKey(): StoreKey | undefined {
    return this.#storeKeys[0];
  }

  /** The fingerprints of the keys that open the ring, in the order given to `wrapWith`. */
  get fingerprints(): string[] {
    return Object.keys(this.#wrappings);
  }

  get keyIds(): number[] {
    return [...this.#keys.keys()].filter((name) => name !== filesKeyName).map(Number);
  }

  /** The key for files beside the store, such as local logs, to be used with a `Sealer`. It exists with the first data key. */
  get filesKey(): KeyObject | undefined {
    return this.#keys.get(filesKeyName);
  }

  /** Calls `listener` once: now if `filesKey` exists, or else when it has become durable. It must not throw. */
  whenFilesKey(listener: () => void): void {
    if (this.filesKey === undefined) this.#awaitingFilesKey.push(listener);
    else listener();
  }

  sealer(keyId: number): Sealer | undefined {
    const known = this.#sealers[keyId];
    if (known !== undefined) return known;
    const key = this.#keys.get(String(keyId));
    if (key !== undefined) this.#sealers[keyId] = new Sealer(key, this.#random);
    return this.#sealers[keyId];
  }

  /** Creates a data key, makes it durable, and returns its ID. */
  addKey(): number {
    const used = this.keyIds;
    let keyId = Math.max(0, ...used);
    invariant(used.length < keyIdMax, 'old data keys are removed before all IDs are used');
    invariant(this.fingerprints.length <= 1, 'no data key is added during a rotation');
    do keyId = (keyId % keyIdMax) + 1;
    while (used.includes(keyId));
    const keys = new Map(this.#keys);
    for (const name of [filesKeyName, String(keyId)]) {
      if (!keys.has(name)) keys.set(name, createSecretKey(this.#random.bytes(keyBytes)));
    }
    this.#save(keys, this.#storeKeys);
    for (const listener of this.#awaitingFilesKey.splice(0)) listener();
    return keyId;
  }

  /** Destroys all other data keys. No row and no journal record that awaits a checkpoint may still use them. */
  keepOnly(keyId: number): void {
    invariant(this.keyIds.includes(keyId), 'the key that stays is in the ring');
    const isKept = ([name]: readonly [string, unknown]): boolean => name === filesKeyName || name === String(keyId);
    const wrappings = Object.entries(this.#wrappings).map(([fingerprint, wrapped]) => [
      fingerprint,
      Object.fromEntries(Object.entries(wrapped).filter(isKept)),
    ]);
    this.#write(new Map([...this.#keys].filter(isKept)), Object.fromEntries(wrappings));
    this.#sealers = this.#sealers.map((sealer, id) => (id === keyId ? sealer : undefined));
  }

  /** Wraps the ring so that each of `storeKeys` opens it, and no other key does. The first becomes `storeKey`. */
  wrapWith(storeKeys: readonly StoreKey[]): void {
    this.#save(this.#keys, storeKeys);
  }

  #save(keys: ReadonlyMap<string, KeyObject>, storeKeys: readonly StoreKey[]): void {
    invariant(storeKeys.length > 0, 'data keys are stored only when wrapped');
    const wrappings = storeKeys.map(({ secret, fingerprint }) => {
      const sealer = new Sealer(secret, this.#random);
      const wrap = (name: string, key: KeyObject) => sealer.seal(key.export(), contextOf(name)).toString('base64');
      return [fingerprint, Object.fromEntries(Array.from(keys, ([name, key]) => [name, wrap(name, key)]))];
    });
    this.#write(keys, Object.fromEntries(wrappings));
    this.#storeKeys = storeKeys;
  }

  #write(keys: ReadonlyMap<string, KeyObject>, wrappings: Wrappings): void {
    const path = join(this.#dataPath, keyRingName);
    const text = `${JSON.stringify({ wrappings }, null, 2)}\n`;
    writeFileSync(`${path}.new`, text, { mode: 0o600, flush: true });
    renameSync(`${path}.new`, path);
    syncDirectory(this.#dataPath);
    this.#keys = keys;
    this.#wrappings = wrappings;
  }
}

/** True if the node in the directory needs a key to start. */
export const hasKeyRing = (dataPath: string): boolean => existsSync(join(dataPath, keyRingName));

/** Checks that the key opens the ring of the directory, if it has one. Writes nothing. @throws {OperationError} */
export function requireKeyOpens(dataPath: string, storeKey: StoreKey | undefined, random: Random): void {
  unwrap(dataPath, storeKey, random);
}

const contextOf = (name: string): Buffer => Buffer.from(`ringpost data key ${name}`);

function unwrap(
  dataPath: string,
  storeKey: StoreKey | undefined,
  random: Random,
): { keys: Map<string, KeyObject>; wrappings: Wrappings } {
  const path = join(dataPath, keyRingName);
  const keys = new Map<string, KeyObject>();
  if (!existsSync(path)) return { keys, wrappings: {} };
  const wrappings = readWrappings(dataPath, path);
  if (storeKey === undefined) throw storeKeyMissing(dataPath, Object.keys(wrappings));
  const wrapped = wrappings[storeKey.fingerprint];
  if (wrapped === undefined) throw storeKeyWrong(dataPath, storeKey, Object.keys(wrappings));
  const sealer = new Sealer(storeKey.secret, random);
  for (const [name, text] of Object.entries(wrapped)) {
    const bytes = sealer.open(Buffer.from(text, 'base64'), contextOf(name));
    if (bytes === undefined) throw dataFileDamaged(path, `data key ${name} fails authentication`);
    keys.set(name, createSecretKey(bytes));
  }
  return { keys, wrappings };
}

function readWrappings(dataPath: string, path: string): Wrappings {
  let wrappings: unknown;
  try {
    wrappings = (JSON.parse(readFileSync(path, 'utf8')) as { wrappings?: unknown } | null)?.wrappings;
  } catch (cause) {
    if (cause instanceof SyntaxError) throw dataFileDamaged(path, 'it is not valid JSON');
    throw dataDirectoryUnusable(dataPath, `${keyRingName} cannot be read`, cause);
  }
  const isValid = hasOnly(wrappings, (keys) => hasOnly(keys, (text) => typeof text === 'string'));
  if (!isValid) throw dataFileDamaged(path, 'it does not contain wrapped keys');
  return wrappings as Wrappings;
}

/** True for an object that has values, all of which pass the check. */
function hasOnly(object: unknown, isValid: (value: unknown) => boolean): boolean {
  const values: unknown[] = typeof object === 'object' && object !== null ? Object.values(object) : [];
  return values.length > 0 && values.every(isValid);
}
