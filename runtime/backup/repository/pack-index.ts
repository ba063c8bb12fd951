/** The index of a body pack. It is the first block of the pack, and also a separate object, so either copy can be lost. */
import { blockHeaderBytes, declaredLength } from './blocks.ts';
import { digestBytes } from './body-table.ts';
import { objectName } from './layout.ts';
import type { Target } from './target.ts';

/** The contents of the blocks, joined, are the bodies, joined. */
export interface PackIndex {
  readonly blocks: readonly { readonly storedBytes: number; readonly contentBytes: number }[];
  readonly bodies: readonly { readonly digest: Buffer; readonly sizeBytes: number }[];
}

export interface LoadedIndex extends PackIndex {
  /** The length of the index block, after which the other blocks start. */
  readonly indexBytes: number;
}

const blockEntryBytes = 8;
const bodyEntryBytes = digestBytes + 4;

export function encodeIndex({ blocks, bodies }: PackIndex): Buffer {
  const bytes = Buffer.alloc(4 + blocks.length * blockEntryBytes + bodies.length * bodyEntryBytes);
  let at = bytes.writeUInt32BE(blocks.length);
  for (const { storedBytes, contentBytes } of blocks) {
    at = bytes.writeUInt32BE(contentBytes, bytes.writeUInt32BE(storedBytes, at));
  }
  for (const { digest, sizeBytes } of bodies) at = bytes.writeUInt32BE(sizeBytes, at + digest.copy(bytes, at));
  return bytes;
}

function decodeIndex(bytes: Buffer): PackIndex {
  const bodiesStart = 4 + bytes.readUInt32BE(0) * blockEntryBytes;
  const blocks = [];
  const bodies = [];
  for (let at = 4; at < bodiesStart; at += blockEntryBytes) {
    blocks.push({ storedBytes: bytes.readUInt32BE(at), contentBytes: bytes.readUInt32BE(at + 4) });
  }
  for (let at = bodiesStart; at < bytes.length; at += bodyEntryBytes) {
    bodies.push({ digest: bytes.subarray(at, at + digestBytes), sizeBytes: bytes.readUInt32BE(at + digestBytes) });
  }
  return { blocks, bodies };
}

async function openIndex({ codec }: Target, name: string, block: Uint8Array | null): Promise<LoadedIndex | null> {
  if (block === null) return null;
  const content = await codec.open(name, 0, block);
  return content === null ? null : { ...decodeIndex(content), indexBytes: block.length };
}

/** Returns null if the index object is missing or damaged. */
export async function loadIndexObject(target: Target, id: string): Promise<LoadedIndex | null> {
  const name = objectName('index', id);
  return openIndex(target, name, await target.store.get(name));
}

async function getFirstBlock({ store }: Target, name: string, sizeBytes: number): Promise<Uint8Array | null> {
  const header = await store.get(name, { offset: 0, length: blockHeaderBytes });
  const length = header === null ? 0 : declaredLength(header, 0);
  return length === 0 || length > sizeBytes ? null : store.get(name, { offset: 0, length });
}

/** Returns null if the first block of the pack is missing or damaged. */
export async function loadIndexFromPack(target: Target, id: string, sizeBytes: number): Promise<LoadedIndex | null> {
  const name = objectName('packs', id);
  return openIndex(target, name, await getFirstBlock(target, name, sizeBytes));
}

/** Writes the index object again from the first block of its pack. */
export async function repairIndexObject(target: Target, id: string, sizeBytes: number): Promise<void> {
  const { store, codec } = target;
  const block = await getFirstBlock(target, objectName('packs', id), sizeBytes);
  const frame = block === null ? null : codec.unseal(objectName('packs', id), 0, block);
  if (frame !== null) await store.put(objectName('index', id), codec.seal(objectName('index', id), [frame]));
}
