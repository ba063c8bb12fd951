/** IDLE (RFC 9051 §6.3.13): sends updates as they happen, until the client sends DONE. */
import { updatesTopicOf } from '../../../user-data/mailbox/protocol.ts';
import { leaveCutOff, pollSelected } from '../cut-off.ts';
import { command, type Dialogue, SessionOver } from '../dialogue.ts';
import { confirmRightsOrLeave } from '../sharing/selection-rights.ts';
import { BadSyntax } from '../../../mail/bad-syntax.ts';

export const idle = command({
  needs: 'login',
  async run(dialogue) {
    const folder = dialogue.selection?.folder;
    await pollSelected(dialogue);
    if (dialogue.notifier !== null) {
      // RFC 5465 §4: only the events of NOTIFY are sent, and delayed expunges are now allowed.
      dialogue.notifier.checkSelected();
      return await waitForDone(dialogue);
    }
    const updates = new IdleUpdates(dialogue);
    const end = folder?.onUpdate(
      () => updates.tell(),
      () => leaveCutOff(dialogue),
    );
    // A change of rights changes no message, so the mirror does not report it.
    const isShared = folder !== undefined && dialogue.selection?.rightsReadMs != null;
    const endWatch = isShared
      ? dialogue.edge.core.subscribe(updatesTopicOf(folder.mailboxId), () => updates.tell())
      : null;
    try {
      updates.tell();
      await updates.told;
      await waitForDone(dialogue);
    } finally {
      end?.();
      endWatch?.();
      await updates.told;
    }
  },
});

async function waitForDone(dialogue: Dialogue): Promise<void> {
  const line = await dialogue.askLine('idling');
  if (line.trim().toUpperCase() !== 'DONE') throw new BadSyntax('Expected DONE to end IDLE');
}

/** One piece of news behind the other: each moves the numbers of messages. */
class IdleUpdates {
  told: Promise<void> = Promise.resolve();
  readonly #dialogue: Dialogue;
  #isAsked = false;

  constructor(dialogue: Dialogue) {
    this.#dialogue = dialogue;
  }

  tell(): void {
    if (this.#isAsked) return;
    this.#isAsked = true;
    this.told = this.told.then(() => this.#tell());
  }

  async #tell(): Promise<void> {
    this.#isAsked = false;
    try {
      await confirmRightsOrLeave(this.#dialogue);
      await this.#dialogue.sendUpdates({ mayExpunge: true });
    } catch (error) {
      // The session finds that out by itself.
      if (!(error instanceof SessionOver)) throw error;
    }
  }
}
