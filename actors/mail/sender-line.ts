import type { ActorEvent } from '../../runtime/actor/actor.ts';
import type { IncomingMessage } from './message.ts';

interface Sent {
  readonly envelope: Pick<IncomingMessage['envelope'], 'reversePath'>;
  readonly header: Pick<IncomingMessage['header'], 'from'>;
}

/**
 * Adds the sender to the log line of an event, so that one line answers a search by sender and recipient. It is not stored with the
 * event. The log thread splits `author` into an address and a name.
 */
export const senderLine = ({ envelope, header }: Sent): NonNullable<ActorEvent['logLines']> => [
  { from: envelope.reversePath, author: header.from },
];

const nameCharactersMax = 64;
const addressCharactersMax = 254;

/**
 * Returns the log fields of a decoded From field. The address is left out if it equals the envelope sender. A decoded name can look
 * like an address, so the last address in brackets counts.
 */
export function authorFields(author: string, reversePath: unknown): { headerFrom?: string; fromName?: string } {
  const open = author.lastIndexOf('<');
  const close = open === -1 ? -1 : author.indexOf('>', open);
  const address =
    close === -1
      ? (author.split(/[\s,()]+/).find((word) => word.includes('@')) ?? '')
      : author.slice(open + 1, close).trim();
  const rest = close === -1 ? author.replace(address, '').replace(/[()]/g, '') : author.slice(0, open);
  const name = rest.replaceAll('"', '').trim().slice(0, nameCharactersMax).toWellFormed();
  const isNew = address !== '' && address !== reversePath && address.length <= addressCharactersMax;
  return { ...(isNew && { headerFrom: address }), ...(name !== '' && { fromName: name }) };
}
