/** CLOSE and UNSELECT (RFC 9051 §6.4.1, §6.4.2). */
import { command, requireSelection } from '../dialogue.ts';
import { expungeAll } from './expunge.ts';

export const close = command({
  needs: 'selection',
  updates: 'none',
  async run(dialogue) {
    const selection = requireSelection(dialogue);
    // RFC 4314 §4: without the right to expunge, CLOSE only closes.
    if (!selection.isReadOnly && selection.rights.includes('e')) await expungeAll(dialogue, selection);
    dialogue.selection = null;
  },
});

export const unselect = command({
  needs: 'selection',
  updates: 'none',
  run(dialogue) {
    dialogue.selection = null;
  },
});
