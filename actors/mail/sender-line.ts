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
