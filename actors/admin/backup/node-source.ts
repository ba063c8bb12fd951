/** A `BackupSource` that reads the cluster through the admin API of a node (`source-admin.ts`). */
import type { BackupSource, RowPage, SourceBody } from '../../../runtime/backup/source.ts';
import { OperationError } from '../../../runtime/base/errors.ts';
import type { AdminClient } from '../../../runtime/cli/admin-client.ts';
import { nodeWentAway } from '../../../runtime/cli/codes.ts';
import { unpack } from '../../../runtime/codec/codec.ts';
import { decodeFrames } from '../mailbox/message-frames.ts';
import {
  backupBegin,
  backupEnd,
  backupFacts,
  backupRelease,
  backupRenew,
  backupRows,
} from '../../../runtime/admin/backup.ts';
import { type BodyHead, backupBodies } from './source-admin.ts';

export function nodeSource(node: AdminClient): BackupSource {
  return {
    facts: () => node.call(backupFacts, {}),
    begin: (cutId, replaces) => node.call(backupBegin, { cutId, replaces }),
    renew: (cutId) => node.call(backupRenew, { cutId }),
    async readRows(cutId, shard, section, cursor) {
      const chunks: Uint8Array[] = [];
      for await (const chunk of node.download(backupRows, { cutId, shard, section, cursor })) chunks.push(chunk);
      return unpack(Buffer.concat(chunks)) as RowPage;
    },
    readBodies: (hashes) => readBodies(node, hashes),
    release: (cutId, shard) => node.call(backupRelease, { cutId, shard }),
    end: (cutId) => node.call(backupEnd, { cutId }),
  };
}

async function* readBodies(node: AdminClient, hashes: readonly string[]): AsyncGenerator<SourceBody, void, undefined> {
  const response = node.download(backupBodies, { hashes: [...hashes] });
  let count = 0;
  try {
    for await (const { head, bytes } of decodeFrames<BodyHead>(response)) {
      if (head.error !== undefined) throw new OperationError(head.error);
      yield { hash: hashes[count++] as string, bytes: head.isMissing === true ? null : bytes };
    }
  } finally {
    // Frees the connection when the caller stops early.
    await response.return();
  }
  if (count < hashes.length) throw nodeWentAway(new Error('the response ended before the last body'));
}
