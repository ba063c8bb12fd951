/** Configuration keys of the POP3 server. */
import { listeners } from '../../../runtime/config/listeners.ts';
import { configPart } from '../../../runtime/config/schema.ts';

export const pop3Config = configPart({
  keys: () => ({
    pop3: {
      listen: listeners({
        default: 'off',
        tls: ['starttls'],
        does: 'Addresses for POP3 (RFC 1939) with STARTTLS, usually ":110". POP3 serves only INBOX.',
      }),
    },
    pop3s: {
      listen: listeners({
        default: 'off',
        tls: ['implicit'],
        does: 'Addresses for POP3 (RFC 1939) with implicit TLS, usually ":995". POP3 serves only INBOX.',
      }),
    },
  }),
});
