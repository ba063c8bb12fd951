/**
 * Opens a node's data directory. It checks the owner, checks that the data is complete, and locks out other processes.
 *
 * The directory holds `ringpost-data.json`, `store.lmdb` and two journal files. A directory with only some of them is refused:
 * with an empty disk under a known name, the node would forget what it has acknowledged.
 *
 * The store is in `journaled-store.ts` and `lmdb-store.ts`, the lock in `directory-lock.ts`, and the file check in
 * `data-file.ts`.
 */
import {
  closeSync,
  existsSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import type { Clock } from '../base/clock.ts';
import { type NodeId, nodeId } from '../base/ids.ts';
import { removeUnfinishedCopy } from './copy-files.ts';
import { checkDataFile } from './data-file.ts';
import { type Application, applicationOf, headerName, holdsNode, magicOf } from './data-header-file.ts';
import { type DirectoryLock, lockDirectory } from './directory-lock.ts';
import {
  dataDirectoryEmpty,
  dataDirectoryUnusable,
  dataFileDamaged,
  dataForeign,
  dataMissing,
  dataOfOtherApplication,
  dataTooNew,
  forkUnfinished,
  restoreUnfinished,
} from './store-errors.ts';

export { type Application, applicationOf, holdsNode };

const storeName = 'store.lmdb';
const journalName = 'journal';
/** Exists while `ringpost restore` fills the directory (`../backup/restore/directory.ts`). */
export const restoreMarkerName = 'restore-unfinished';
/** Exists while `ringpost cluster fork` exchanges the files (`directory-swap.ts`). */
export const swapOrderName = 'fork-unfinished';
/**
 * The version of the overall layout; rows have their own versions. Format 2 added the journal. In format 3, values may be
 * compressed or encrypted frames. In format 4, the journal may hold compressed body chunks. A new store has this format, and an
 * existing one gets it through `raiseFormat`.
 */
export const dataFormatVersion = 4;
export const framedFormatVersion = 3;
/** The format that an existing store keeps until all nodes support frames, so that its node can still be downgraded. */
export const unframedFormatVersion = 2;
/** The oldest format that can be opened. */
export const dataFormatVersionMin = 1;

/** Set for ever when a directory is made. */
export interface DataIdentity {
  readonly clusterId: string;
  readonly nodeId: NodeId;
  readonly shardCount: number;
  /** See `runtime/node/rehearsal.ts`. */
  readonly isRehearsal?: true | undefined;
}

export interface DataHeader extends DataIdentity {
  /** Stored as the `magic` field. Absent: the server. */
  readonly application?: Application | undefined;
  readonly formatVersion: number;
  readonly createdMs: number;
  /** From the moment on at which the store exists for certain: its file may not be missing then. */
  readonly hasStore: boolean;
}

export interface DataDirectoryOptions {
  readonly path: string;
  readonly clock: Clock;
  /** Refuses a directory of another application. Absent: any directory is opened, and a new one belongs to the server. */
  readonly application?: Application | undefined;
  /** Makes a new node when the directory holds none. Absent: an empty directory is refused. */
  readonly create?: () => DataIdentity;
  /** What is known of the node from elsewhere; a directory that says otherwise is refused. */
  readonly expect?: Partial<DataIdentity>;
}

/**
 * Locks the directory and looks at all that is in it. Blocks; for the start of a node only.
 * @throws {OperationError} dataDirectoryInUse, dataDirectoryUnusable, dataDirectoryEmpty, dataMissing, dataFileDamaged,
 *   dataForeign, dataTooNew, restoreUnfinished
 */
export function openDataDirectory(options: DataDirectoryOptions): DataDirectory {
  const path = resolve(options.path);
  if (options.application !== undefined) requireApplication(path, options.application);
  makeDirectory(path);
  const lock = lockDirectory(path);
  try {
    const header = readOrCreate(path, options);
    removeUnfinishedCopy(join(path, storeName));
    // A compaction may have been killed right after its rename. A power loss would then restore the old file, without new writes.
    syncDirectory(path);
    return new DataDirectory(path, lock, header);
  } catch (error) {
    lock.release();
    throw error;
  }
}

/** Call it before anything writes to the directory, which even locking does. @throws {OperationError} dataForeign */
export function requireApplication(path: string, application: Application): void {
  const owner = applicationOf(path);
  if (owner !== null && owner !== application) throw dataOfOtherApplication(path, owner);
}

export const hasUnfinishedRestore = (path: string): boolean => existsSync(join(path, restoreMarkerName));

/** @throws {OperationError} if `ringpost restore` or `ringpost cluster fork` began in this directory and did not finish */
export function requireNoUnfinishedRestore(path: string): void {
  if (hasUnfinishedRestore(path)) throw restoreUnfinished(path);
  if (existsSync(join(path, swapOrderName))) throw forkUnfinished(path);
}

export class DataDirectory {
  readonly path: string;
  /** For `openLmdbStore`. */
  readonly storePath: string;
  /** For `openJournaledStore`. */
  readonly journalPath: string;
  readonly #lock: DirectoryLock;
  #header: DataHeader;

  constructor(path: string, lock: DirectoryLock, header: DataHeader) {
    this.path = path;
    this.storePath = join(path, storeName);
    this.journalPath = join(path, journalName);
    this.#lock = lock;
    this.#header = header;
  }

  get header(): DataHeader {
    return this.#header;
  }

  /** To be called when the store is open and its first write has settled: from now on its file may not be missing. */
  confirmStore(): void {
    if (this.#header.hasStore) return;
    this.#header = { ...this.#header, hasStore: true };
    // Writing the header syncs the directory too, and with it the entry of the store's file.
    writeHeader(this.path, this.#header);
  }

  /** Makes older versions refuse this directory. Call it before the first write that needs this format. */
  raiseFormat(formatVersion: number): void {
    if (this.#header.formatVersion >= formatVersion) return;
    const raised = { ...this.#header, formatVersion };
    writeHeader(this.path, raised);
    this.#header = raised;
  }

  /** Lets the next process in. The store must be closed. */
  close(): void {
    this.#lock.release();
  }
}

function readOrCreate(path: string, { clock, application, create, expect = {} }: DataDirectoryOptions): DataHeader {
  const headerPath = join(path, headerName);
  const storePath = join(path, storeName);
  requireNoUnfinishedRestore(path);
  const hasStore = existsSync(storePath);
  if (!existsSync(headerPath)) {
    if (hasStore) throw dataMissing(path, `${storeName} exists, but ${headerName} is missing`);
    if (create === undefined) throw dataDirectoryEmpty(path);
    const identity = { ...create(), ...(application === 'library' && { application }) };
    const header = { ...identity, formatVersion: dataFormatVersion, createdMs: clock.nowMs(), hasStore: false };
    requireExpected(path, header, expect);
    writeHeader(path, header);
    return header;
  }
  const header = readHeader(headerPath);
  requireExpected(path, header, expect);
  if (hasStore) checkDataFile(storePath, !header.hasStore);
  else if (header.hasStore) throw dataMissing(path, `${headerName} exists, but ${storeName} is missing`);
  const formatVersion = hasStore ? unframedFormatVersion : dataFormatVersion;
  if (header.formatVersion >= formatVersion) return header;
  const upgraded = { ...header, formatVersion };
  writeHeader(path, upgraded);
  return upgraded;
}

/**
 * Without a lock, beside a node that runs.
 * @throws {OperationError} dataDirectoryEmpty, dataFileDamaged, dataForeign, dataTooNew
 */
export function readDataHeader(path: string): DataHeader {
  if (!holdsNode(path)) throw dataDirectoryEmpty(path);
  return readHeader(join(path, headerName));
}

/** @throws {OperationError} dataFileDamaged, dataForeign, dataTooNew */
export const holdsRehearsal = (path: string): boolean => holdsNode(path) && readDataHeader(path).isRehearsal === true;

function requireExpected(path: string, header: DataHeader, expect: Partial<DataIdentity>): void {
  for (const [name, value] of Object.entries(expect)) {
    const found = header[name as keyof DataIdentity];
    if (found !== value) throw dataForeign(path, `its ${name} is ${found}, but ${value} was expected`);
  }
}

/** @throws {OperationError} dataFileDamaged, dataForeign, dataTooNew */
function readHeader(path: string): DataHeader {
  let value: unknown;
  try {
    value = JSON.parse(readFileSync(path, 'utf8'));
  } catch {
    throw dataFileDamaged(path, 'it is not valid JSON');
  }
  const fields = (typeof value === 'object' && value !== null ? value : {}) as Readonly<Record<string, unknown>>;
  const { formatVersion, clusterId, nodeId: node, shardCount, createdMs, hasStore } = fields;
  const owner = fields['magic'] === magicOf.library ? ({ application: 'library' } as const) : null;
  if (owner === null && fields['magic'] !== magicOf.server)
    throw dataForeign(path, `its "magic" field is not "${magicOf.server}"`);
  if (typeof formatVersion !== 'number') throw dataFileDamaged(path, 'it has no format version');
  if (formatVersion > dataFormatVersion) {
    throw dataTooNew(path, `it has data format ${formatVersion}, and this version supports ${dataFormatVersion}`);
  }
  if (formatVersion < dataFormatVersionMin)
    throw dataForeign(path, `it has data format ${formatVersion}, which Ringpost never wrote`);
  const isComplete =
    typeof clusterId === 'string' &&
    typeof node === 'string' &&
    typeof shardCount === 'number' &&
    typeof createdMs === 'number' &&
    typeof hasStore === 'boolean';
  if (!isComplete) throw dataFileDamaged(path, 'a field is missing');
  const header = { ...owner, formatVersion, clusterId, nodeId: nodeId(node), shardCount, createdMs, hasStore };
  return 'isRehearsal' in fields ? { ...header, isRehearsal: true } : header;
}

/** Replaces the file as a whole, so that a crash leaves the old or the new one. */
function writeHeader(directory: string, { application = 'server', ...header }: DataHeader): void {
  const magic = magicOf[application];
  const path = join(directory, headerName);
  const temporary = `${path}.new`;
  writeFileSync(temporary, `${JSON.stringify({ magic, ...header }, null, 2)}\n`, { mode: 0o600, flush: true });
  renameSync(temporary, path);
  syncDirectory(directory);
}

/**
 * Durable, as far as it was not there. One level after another: node's own `recursive` never returns where a parent exists
 * and takes no entries (/proc).
 * @throws {OperationError} dataDirectoryUnusable
 */
export function makeDirectory(path: string): void {
  try {
    const missing: string[] = [];
    for (let at = path; !existsSync(at); at = dirname(at)) missing.unshift(at);
    for (const each of missing) {
      mkdirSync(each, { mode: 0o700 });
      syncDirectory(dirname(each));
    }
  } catch (cause) {
    throw dataDirectoryUnusable(path, 'it cannot be created', cause);
  }
}

export function syncDirectory(path: string): void {
  const directory = openSync(path, 'r');
  try {
    fsyncSync(directory);
  } finally {
    closeSync(directory);
  }
}
