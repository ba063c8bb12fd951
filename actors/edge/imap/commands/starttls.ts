/** STARTTLS (RFC 9051 §6.2.1). */
import { command, Refusal } from '../dialogue.ts';

export const startTls = command({
  needs: 'noLogin',
  run(dialogue) {
    if (dialogue.isEncrypted) throw new Refusal(null, 'TLS is already active');
    if (!dialogue.canStartTls) throw new Refusal(null, 'TLS is not available');
    dialogue.startTls();
    return 'Begin';
  },
});
