/** Ends the sessions that wait for updates which this node cannot get, so that their clients reconnect to another node. */
import { OperationError } from '../../../runtime/base/errors.ts';
import type { Dialogue } from './dialogue.ts';

const farewell = '[UNAVAILABLE] This server cannot reach your mailbox; reconnect';

export function leaveCutOff(dialogue: Pick<Dialogue, 'leave'>): void {
  dialogue.leave(farewell);
}

/** Reads the updates of the selected folder. Many clients ignore a NO to their poll, so BYE is sent with it. */
export async function pollSelected(dialogue: Dialogue): Promise<void> {
  try {
    await dialogue.selection?.folder.sync();
  } catch (error) {
    if (error instanceof OperationError && error.code === 'notReached') dialogue.leaveAfterAnswer(farewell);
    throw error;
  }
}
