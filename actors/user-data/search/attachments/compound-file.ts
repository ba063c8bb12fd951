/**
 * Reads the streams of a compound file ([MS-CFB]). Names are in lower case.
 *
 * A read outside a buffer throws, and each call is bounded by the size of the file. The caller limits the depth of storages.
 */

export interface Storage {
  readonly names: readonly string[];
  /** The names of the storages in it that are not empty. */
  readonly storages: readonly string[];
  /** Returns null if there is none of that name. */
  readonly stream: (name: string) => Buffer | null;
  readonly sizeOf: (name: string) => number;
  readonly storage: (name: string) => Storage;
}

/** Higher numbers mark the end of a chain, or an unused place. */
const numberMax = 0xff_ff_ff_fa;
const entryBytes = 128;
const miniSectorBytes = 64;
const miniStreamBytesMax = 4_095;

/** Returns the root storage. */
export function compoundFile(file: Buffer): Storage {
  const sectorBytes = file.readUInt16LE(30) === 12 ? 4_096 : 512;
  const sectors = file.subarray(sectorBytes);
  const table = allocationTable(file, sectorBytes);
  const read = (first: number): Buffer => chain(sectors, sectorBytes, table, first);
  const directory = read(file.readUInt32LE(48));

  let mini: { readonly sectors: Buffer; readonly table: Buffer } | undefined;
  const contentOf = (entry: Buffer): Buffer => {
    const first = entry.readUInt32LE(116);
    const size = entry.readUInt32LE(120);
    if (size > miniStreamBytesMax) return read(first).subarray(0, size);
    if (size === 0) return Buffer.alloc(0);
    mini ??= { sectors: read(directory.readUInt32LE(116)), table: read(file.readUInt32LE(60)) };
    return chain(mini.sectors, miniSectorBytes, mini.table, first).subarray(0, size);
  };

  const open = (parent: Buffer): Storage => {
    const entries = childrenOf(directory, parent);
    const names = [...entries.keys()];
    return {
      names,
      storages: names.filter((name) => entries.get(name)!.readUInt32LE(76) <= numberMax),
      stream: (name) => (entries.has(name) ? contentOf(entries.get(name)!) : null),
      sizeOf: (name) => entries.get(name)?.readUInt32LE(120) ?? 0,
      storage: (name) => open(entries.get(name)!),
    };
  };
  return open(directory);
}

function childrenOf(directory: Buffer, parent: Buffer): Map<string, Buffer> {
  const children = new Set([parent.readUInt32LE(76)]);
  const entries = new Map<string, Buffer>();
  for (const number of children) {
    if (number > numberMax) continue;
    const entry = directory.subarray(number * entryBytes, (number + 1) * entryBytes);
    entries.set(entry.toString('utf16le', 0, entry.readUInt16LE(64) - 2).toLowerCase(), entry);
    children.add(entry.readUInt32LE(68)).add(entry.readUInt32LE(72));
  }
  return entries;
}

/** The header lists the first 109 sectors of the table. Each further list ends with the sector of the next. */
function allocationTable(file: Buffer, sectorBytes: number): Buffer {
  const sector = (number: number): Buffer => file.subarray((number + 1) * sectorBytes, (number + 2) * sectorBytes);
  const count = Math.min(file.readUInt32LE(44), file.length / sectorBytes);
  const pieces: Buffer[] = [];
  let list: Buffer = Buffer.concat([file.subarray(76, 512), file.subarray(68, 72)]);
  while (pieces.length < count) {
    if (list.length === 4) list = sector(list.readUInt32LE(0));
    pieces.push(sector(list.readUInt32LE(0)));
    list = list.subarray(4);
  }
  return Buffer.concat(pieces);
}

function chain(sectors: Buffer, sectorBytes: number, table: Buffer, first: number): Buffer {
  const pieces: Buffer[] = [];
  for (let number = first; number <= numberMax; number = table.readUInt32LE(4 * number)) {
    if (pieces.length * sectorBytes > sectors.length) throw new Error('a chain of sectors has a loop');
    pieces.push(sectors.subarray(number * sectorBytes, (number + 1) * sectorBytes));
  }
  return Buffer.concat(pieces);
}
