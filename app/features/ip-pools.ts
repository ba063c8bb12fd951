/** IP pools and their warm-up. */
import type { Feature } from '../feature.ts';

export default {
  kinds: async () => [(await import('../../actors/delivery/pools/pools.ts')).ipPoolsKind],
  rowKeys: { 'ip-pools': { text: 'names of pools and nodes, source addresses', parameters: 'address node pool' } },
  settings: async () => [(await import('../../actors/delivery/pools/settings.ts')).poolSettings],
  metrics: async () => [(await import('../../actors/delivery/pools/metrics.ts')).poolMetrics],
  words: { pool: { task: 'sending', summary: 'Manage IP pools and their warm-up' } },
  commands: async () => (await import('../../actors/admin/pools/pools.ts')).poolCli,
  endpoints: async () => (await import('../../actors/admin/pools/pools.ts')).poolAdmin,
  lifeCycle: 'IP pools belong to the cluster.',
} satisfies Feature;
