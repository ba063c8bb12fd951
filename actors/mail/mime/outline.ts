/**
 * The outline of a body: what IMAP would otherwise compute from its bytes when a message's row lacks it.
 *
 * It is stored with the location of a body that moves to object storage, so that ENVELOPE, BODYSTRUCTURE, HEADER, SEARCH, SORT and
 * THREAD need no object. The format is deflated JSON, to which fields may be added.
 */
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { headerFacts } from '../header-facts.ts';
import type { HeaderFacts } from '../message.ts';
import { type PackedStructure, packStructure } from './packed.ts';
import { structureOf } from './read-structure.ts';
import { latin1Of } from './sections.ts';

export interface Outline {
  readonly structure: PackedStructure;
  readonly referenceKeys: HeaderFacts['referenceKeys'];
  /** In Latin-1. Absent if it is very long, or the outline is from before version 0.3.0. */
  readonly header?: string;
}

/** The outline travels in one log entry. Only a message that was built to exceed this does. */
const outlineBytesMax = 256 * 1024;
const headerBytesMax = 32 * 1024;

/** Returns null if the outline is too large to keep. */
export function bodyOutline(raw: Uint8Array): Uint8Array | null {
  const { referenceKeys } = headerFacts(raw).facts;
  const structure = structureOf(raw);
  const header = raw.subarray(0, structure.root.contentFrom);
  const outline: Outline = {
    structure: packStructure(structure, raw),
    referenceKeys,
    ...(header.length <= headerBytesMax && { header: latin1Of(header) }),
  };
  const bytes = deflateRawSync(JSON.stringify(outline));
  // A copy, because zlib returns a view of a larger buffer.
  return bytes.length > outlineBytesMax ? null : new Uint8Array(bytes);
}

export function decodeOutline(bytes: Uint8Array): Outline {
  return JSON.parse(inflateRawSync(bytes).toString('utf8')) as Outline;
}
