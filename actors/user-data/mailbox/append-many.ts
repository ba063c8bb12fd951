/** MULTIAPPEND (RFC 3502 §6.3.11). All messages are added in one turn, so either all are stored or none is. */
import type { Turn } from '../../../runtime/actor/actor.ts';
import { append } from './deliver.ts';
import type { MailboxAnswers, MailboxCommand } from './protocol.ts';

export function appendMany(
  turn: Turn,
  { folder, messages }: MailboxCommand & { readonly kind: 'appendMany' },
): MailboxAnswers['appendMany'] {
  return messages.map((each) =>
    append(turn, { ...each, kind: 'append', folder, fingerprint: null, createFolder: false }),
  );
}
