/** NOOP and CHECK (RFC 9051 §6.1.2, RFC 3501 §6.4.1): poll the mailbox for updates. */
import { pollSelected } from '../cut-off.ts';
import { command } from '../dialogue.ts';

export const noop = command({
  needs: 'nothing',
  run: pollSelected,
});

export const check = command({ ...noop, needs: 'selection' });
