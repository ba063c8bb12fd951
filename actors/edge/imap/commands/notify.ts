/** NOTIFY (RFC 5465 §3.1). A command that fails leaves the previous notifications in place. */
import { pollSelected } from '../cut-off.ts';
import { command } from '../dialogue.ts';
import { parseNotify } from '../notify/request.ts';

export const notify = command({
  needs: 'login',
  parse: parseNotify,
  async run(dialogue, request) {
    if (request === null) {
      dialogue.notifier = null;
      return;
    }
    // Few clients use NOTIFY, so its code is loaded on demand.
    const { Notifier } = await import('../notify/notifier.ts');
    const notifier = new Notifier(dialogue, request);
    if (request.selected?.items.some(({ kind }) => kind === 'modSeq') === true) dialogue.enable('CONDSTORE');
    try {
      await notifier.start();
      // The command implies a NOOP.
      await pollSelected(dialogue);
    } catch (error) {
      notifier.stop();
      throw error;
    }
    dialogue.notifier = notifier;
  },
});
