/** Configuration keys of the ManageSieve server. */
import { listeners } from '../../../runtime/config/listeners.ts';
import { configPart } from '../../../runtime/config/schema.ts';

export const manageSieveConfig = configPart({
  keys: () => ({
    managesieve: {
      listen: listeners({
        default: 'off',
        tls: ['starttls'],
        does:
          'Addresses for ManageSieve (RFC 5804) with STARTTLS, usually ":4190". Mail clients and webmail edit Sieve ' +
          'filters through it.',
      }),
    },
  }),
});
