/** NOOP and CHECK (RFC 9051 §6.1.2, RFC 3501 §6.4.1): poll the mailbox for updates. */
import { command } from '../dialogue.ts';

export const noop = command({
  needs: 'nothing',
  async run({ selection }) {
    await selection?.folder.sync();
  },
});

export const check = command({ ...noop, needs: 'selection' });
