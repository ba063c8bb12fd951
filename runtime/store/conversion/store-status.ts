/** The state of a node's store as `ringpost store status` and `ringpost status` report it. */
import { formatSize } from '../../base/sizes.ts';
import type { DataDirectory } from '../data-directory.ts';
import type { FramedStore } from '../sealing/framed-store.ts';
import type { KeyRing } from '../sealing/key-ring.ts';
import { finishRotation } from './errors.ts';
import { type KeyRotation, pendingRotation } from './key-rotation.ts';
import type { ConversionStatus, StoreConverter } from './store-converter.ts';

export interface StoreStatus {
  readonly dataFormat: number;
  readonly sizeBytes: number;
  readonly liveBytes: number;
  readonly freeBytes: number;
  /** `on` means that no clear text is left in the store or the journal. */
  readonly encryption: 'off' | 'waiting' | 'converting' | 'on';
  /** The operator's key that the node uses. */
  readonly key: { readonly source: string; readonly fingerprint: string } | null;
  /** The data key of new rows. Null while they are not encrypted. */
  readonly dataKeyId: number | null;
  readonly rotation: KeyRotation | null;
  readonly conversion: ConversionStatus | null;
}

export interface StoreParts {
  readonly directory: Pick<DataDirectory, 'header'>;
  readonly framed: FramedStore;
  readonly ring: KeyRing;
  readonly converter: Pick<StoreConverter, 'status'>;
}

export function storeStatusOf({ directory, framed, ring, converter }: StoreParts): StoreStatus {
  const { sizeBytes, reusableBytes, freeBytes } = framed.stats();
  const { storeKey } = ring;
  const conversion = converter.status;
  return {
    dataFormat: directory.header.formatVersion,
    sizeBytes,
    liveBytes: sizeBytes - reusableBytes,
    freeBytes,
    encryption: storeKey === undefined ? 'off' : encryptionDuring(conversion),
    key: storeKey === undefined ? null : { source: storeKey.source, fingerprint: storeKey.fingerprint },
    dataKeyId: framed.state.keyId || null,
    rotation: pendingRotation(ring),
    conversion,
  };
}

function encryptionDuring(conversion: ConversionStatus | null): StoreStatus['encryption'] {
  if (conversion === null) return 'on';
  return conversion.phase === 'waitingForUpgrade' ? 'waiting' : 'converting';
}

export interface StoreFinding {
  readonly code: string;
  readonly what: string;
  /** The fix. `cure` is its public name in JSON. */
  readonly cure: string;
}

/** Returns what keeps the conversion from continuing without an operator. */
export function storeProblems({ conversion, freeBytes }: StoreStatus): StoreFinding[] {
  if (conversion?.error) {
    const what = `the conversion of the store failed (${conversion.error.code})`;
    return [{ code: 'conversionFailed', what, cure: conversion.error.fix ?? 'see the log' }];
  }
  if (conversion?.phase !== 'waitingForSpace') return [];
  const what =
    conversion.neededBytes === null
      ? 'the conversion of the store is paused while disk space is low'
      : `old data stays readable in the free pages of the store until its file is rewritten, which needs ` +
        `${formatSize(conversion.neededBytes)} of free space; ${formatSize(freeBytes)} is free`;
  const cure = 'free up space on the disk of the data directory, or enlarge it; the node then continues by itself';
  return [{ code: 'conversionNeedsSpace', what, cure }];
}

/** Returns findings that leave the node healthy, so that a rolling upgrade can wait for a healthy cluster. */
export function storeWarnings({ encryption, rotation }: StoreStatus): StoreFinding[] {
  const found: StoreFinding[] = [];
  if (encryption === 'waiting') {
    const what = 'the store is not encrypted yet, because not all nodes support it';
    found.push({ code: 'encryptionWaiting', what, cure: 'upgrade the other nodes; see "ringpost cluster members"' });
  }
  if (rotation !== null) {
    const what = `both the old key (${rotation.oldFingerprint}) and the new key (${rotation.newFingerprint}) open the store`;
    found.push({ code: 'keyRotationUnfinished', what, cure: finishRotation });
  }
  return found;
}

/** Returns the facts for the `store` line of `ringpost status`. */
export function conversionFacts({ encryption, conversion }: StoreStatus): Record<string, string> {
  if (conversion?.phase !== 'rewritingRows') return { encryption };
  return { encryption, converted: `${Math.floor(100 * conversion.share)} %` };
}
