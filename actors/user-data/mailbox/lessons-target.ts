/** Marks the commands of this node's listeners that may teach the spam filters (`lessons.ts`). */
import type { CoreTarget } from '../../../runtime/threads/core-target.ts';
import { type MailboxCommand, mailboxes } from './protocol.ts';

const teaching: ReadonlySet<string> = new Set<MailboxCommand['kind']>(['copy', 'move', 'setFlags', 'changeEmails']);

/** @param isSupported false while an older node may lead the queue of lessons, which it does not know */
export function withLessons(target: CoreTarget, isSupported: () => boolean): CoreTarget {
  return {
    ...target,
    ask(request, settle) {
      const teaches = request.kind === mailboxes.kind && teaching.has(request.command.kind) && isSupported();
      const command = teaches ? { ...request.command, teaches } : null;
      target.ask(command === null ? request : { ...request, command }, settle);
    },
  };
}
