/** The maintenance of a node's store: compaction, verification and encryption keys. */
import type { Feature } from '../feature.ts';

export default {
  metrics: async () => [(await import('../../runtime/store/scrub/metrics.ts')).scrubMetrics],
  permissions: {
    'store.read': { summary: 'See the state of the store and the progress of its maintenance', roles: ['observer'] },
    'actors.read': { summary: 'List actors, and count their rows and timers' },
    'actors.write': { summary: 'Pause and resume actors, and cancel their timers and notices' },
    'store.write': { summary: 'Compact the store' },
    'storeKey.write': {
      summary: 'Rotate the key of the encrypted store; a new key opens its disk',
      exposes: 'content',
    },
  },
  words: {
    store: { task: 'storage', summary: 'Maintain the store of a node' },
    actor: { task: 'storage', summary: 'Inspect, pause and resume actors' },
  },
  commands: async () => [
    ...(await import('../../runtime/admin/store/store.ts')).storeCli,
    (await import('../../actors/admin/store/local-store/verify.ts')).verifyCli,
    (await import('../../runtime/admin/store/keygen.ts')).storeKeygenCli,
    ...(await import('../../actors/admin/store/local-store/actors.ts')).actorsCli,
  ],
  endpoints: async () => [
    ...(await import('../../runtime/admin/store/store.ts')).storeAdmin,
    ...(await import('../../actors/admin/store/local-store/verify.ts')).verifyAdmin,
    ...(await import('../../actors/admin/store/local-store/actors.ts')).actorsAdmin,
  ],
  lifeCycle: 'The store keeps the rows of other features.',
} satisfies Feature;
