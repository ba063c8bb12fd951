/** IP pools and their warm-up. */
import type { Feature } from '../feature.ts';

export default {
  kinds: async () => [(await import('../../actors/delivery/pools/pools.ts')).ipPoolsKind],
  settings: async () => [(await import('../../actors/delivery/pools/settings.ts')).poolSettings],
  metrics: async () => [(await import('../../actors/delivery/pools/metrics.ts')).poolMetrics],
  words: { pool: { task: 'sending', summary: 'Manage IP pools and their warm-up' } },
  commands: async () => (await import('../../actors/admin/pools/pools.ts')).poolCli,
  endpoints: async () => (await import('../../actors/admin/pools/pools.ts')).poolAdmin,
} satisfies Feature;
