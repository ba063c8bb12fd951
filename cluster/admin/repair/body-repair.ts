/** Assembles an intact copy of a body from the chunks that are intact on any node. */
import { createHash } from 'node:crypto';
import { OperationError } from '../../../runtime/base/errors.ts';
import { chunkBytesMax, readBody } from '../../../runtime/store/body-rows.ts';
import type { ReadableStore } from '../../../runtime/store/layered-store.ts';
import { orCorrupt } from '../../../runtime/store/scrub/checks.ts';
import type { Pace } from '../../../runtime/store/scrub/pace.ts';
import type { RemoteBodies } from '../../rpc/remote-bodies.ts';

export interface BodySources {
  readonly store: ReadableStore;
  readonly remote: Pick<RemoteBodies, 'read'>;
}

/** Returns bytes that match the hash, or null if the reachable nodes together do not have them. */
export async function intactBody(sources: BodySources, hash: string, pace: Pace): Promise<Uint8Array | null> {
  try {
    // A complete read checks the hash of each node's copy. That helps if a chunk is wrong although its checksum matches.
    return (await merged(sources, hash, pace)) ?? (await sources.remote.read(hash, undefined));
  } catch (error) {
    if (error instanceof OperationError) return null;
    throw error;
  }
}

/** Reads chunk by chunk, so that it succeeds even if every replica is damaged, as long as the places differ. */
async function merged({ store, remote }: BodySources, hash: string, pace: Pace): Promise<Uint8Array | null> {
  const chunks: Uint8Array[] = [];
  const digest = createHash('sha256');
  for (let offset = 0; ; offset += chunkBytesMax) {
    const range = { offset, length: chunkBytesMax };
    const local = orCorrupt(() => readBody(store, hash, range));
    const chunk = local instanceof Uint8Array ? local : await remote.read(hash, range);
    chunks.push(chunk);
    digest.update(chunk);
    if (chunk.byteLength < chunkBytesMax) break;
    await pace.spend(chunk.byteLength);
  }
  return digest.digest('base64url') === hash ? Buffer.concat(chunks) : null;
}
