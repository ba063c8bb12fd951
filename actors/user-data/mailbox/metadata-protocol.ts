/** The part of the mailbox protocol for the annotations of RFC 5464. Its command needs the level 0.2.0. */
import type { FolderId } from './protocol.ts';

/** All but the first apply separately to the shared entries of a mailbox and to each account's private entries in it. */
export const metadataLimits = {
  valueBytesMax: 32 * 1024,
  entriesMax: 1_000,
  /** Names and values together. */
  bytesMax: 256 * 1024,
  /** Replaces `bytesMax` for an account other than the owner. A mailbox can have hundreds of those. */
  granteeBytesMax: 64 * 1024,
} as const;

/** The name is in lower case and starts with `/private/` or `/shared/`. The value has one character per byte. */
export type MetadataEntry<Value = string> = readonly [name: string, value: Value];

export const isSharedEntry = (name: string): boolean => name.startsWith('/shared/');

interface MetadataPlace {
  /** The account whose private entries are meant. */
  readonly accountId: string;
  /** `entireMailbox` holds the owner's server entries. */
  readonly folderId: FolderId;
}

/** Changes all entries or none. A null value removes its entry. Refused with `tooMuchMetadata`. */
export interface MetadataCommand extends MetadataPlace {
  readonly kind: 'setMetadata';
  readonly entries: readonly MetadataEntry<string | null>[];
}

export type MetadataQuery =
  | ({ readonly kind: 'metadata' } & MetadataPlace)
  /** The shared entries and the account's private entries of all folders, without their values. */
  | { readonly kind: 'metadataVersions'; readonly accountId: string; readonly knownVersion: number | null };

export interface MetadataVersions {
  readonly version: number;
  readonly entries: readonly (readonly [folderId: FolderId, name: string, version: number])[];
}

export interface MetadataAnswers {
  setMetadata: Record<string, never>;
  metadata: readonly MetadataEntry[];
  /** Null if no entry was set since `knownVersion`. */
  metadataVersions: MetadataVersions | null;
}
