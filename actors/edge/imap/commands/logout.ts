/** LOGOUT (RFC 9051 §6.1.3). */
import { command } from '../dialogue.ts';

export const logout = command({
  needs: 'nothing',
  updates: 'none',
  run(dialogue) {
    dialogue.selection = null;
    dialogue.leaveAfterAnswer('Bye');
  },
});
