/** The sendmail command. A web application may run it for each message, so it loads no other command. */
import type { Feature } from '../feature.ts';

export default {
  words: { sendmail: { task: 'sending' } },
  commands: async () => (await import('../../actors/admin/sendmail/sendmail-cli.ts')).sendmailCli,
} satisfies Feature;
