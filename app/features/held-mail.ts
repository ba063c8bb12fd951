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
  settings: async () => [(await import('../../actors/delivery/routing/held-bounds.ts')).heldMailSettings],
  metrics: async () => [(await import('../../actors/admin/held/service.ts')).heldMailMetrics],
  permissions: {
    'held.read': { summary: 'See the senders and recipients of held messages', roles: 'all' },
    'held.write': { summary: 'Release and reject held messages', roles: ['support', 'domain-admin'] },
  },
  words: { held: { task: 'everyday', summary: 'Release or reject mail that waits for a moderator' } },
  commands: async () => (await import('../../actors/admin/held/held-cli.ts')).heldCli,
  service: async (context) => (await import('../../actors/admin/held/service.ts')).heldMailService(context),
  runsInRehearsal: true,
  endpoints: async () => (await import('../../actors/admin/held/held-admin.ts')).heldAdmin,
  lifeCycle: async () => [(await import('../../actors/admin/held/holdings.ts')).heldMailHolding],
} satisfies Feature;
