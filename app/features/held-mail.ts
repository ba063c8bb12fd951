/** Accepted mail that waits for a person to release or reject it. */
import type { Feature } from '../feature.ts';

export default {
  kinds: async () => [(await import('../../actors/delivery/held-mail/held-mail.ts')).heldMailKind],
  rowKeys: {
    'held-mail': {
      text: 'the addresses and domains for which mail is held',
      hashes: 'message ids with those addresses',
      parameters: 'address id scope',
    },
  },
  settings: async () => [(await import('../../actors/delivery/held-mail/bounds.ts')).heldMailSettings],
  permissions: {
    'held.read': { summary: 'See the senders and recipients of held messages', roles: 'all' },
    'held.write': { summary: 'Release and reject held messages', roles: ['support', 'domain-admin'] },
  },
  endpoints: async () => (await import('../../actors/admin/held/held-admin.ts')).heldAdmin,
  lifeCycle: async () => [(await import('../../actors/admin/held/holdings.ts')).heldMailHolding],
} satisfies Feature;
