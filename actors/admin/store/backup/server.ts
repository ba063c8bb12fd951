/** Connects the general backup commands with the mail server. */
import { libraryRestoreIncomplete } from '../../../../runtime/backup/commands/library-application.ts';
import type { BodySource, Server } from '../../../../runtime/backup/commands/server.ts';
import type { SourceBody } from '../../../../runtime/backup/source.ts';
import { fallback, OperationError, refused } from '../../../../runtime/base/errors.ts';
import type { AdminClient } from '../../../../runtime/cli/admin-client.ts';
import { nodeWentAway } from '../../../../runtime/cli/codes.ts';
import { decodeFrames } from '../../../mail/message-frames.ts';
import { parseTimeOption } from '../../../../runtime/cli/time-option.ts';
import { mailApplication } from './mail-application.ts';
import { targetServer } from './server-target.ts';
import { type BodyHead, backupBodies, backupLocate, backupPlaces } from './source-admin.ts';

const restoreIncomplete = (id: string, isMail: boolean): OperationError =>
  isMail
    ? refused('restoreIncomplete', {
        problem: `Backup ${id} is damaged. Everything that is intact was restored, and the node can be started.`,
        fix: 'to get the listed messages back from an older backup, run "ringpost mailbox restore ADDRESS --from TARGET --backup ID".',
      })
    : libraryRestoreIncomplete(id);

export const mailServer: Server = {
  ...targetServer,
  application: mailApplication,
  parseTime: parseTimeOption,
  bodiesOf,
  restoreIncomplete,
};

function bodiesOf(node: AdminClient): BodySource {
  return {
    // A node of version 0.2.0 has no places.
    locateBodies: (hashes) => node.call(backupLocate, { hashes: [...hashes] }).catch(fallback([], 'unknownCommand')),
    readPlaces: (places) => node.download(backupPlaces, { places: [...places] }),
    readBodies: (hashes) => readBodies(node, hashes),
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
