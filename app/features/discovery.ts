/** The registration of a node in a service registry. */
import type { Feature } from '../feature.ts';

export default {
  metrics: async () => [(await import('../../cluster/discovery/metrics.ts')).discoveryMetrics],
  async service(node) {
    if (node.config.discovery.url.length === 0) return null;
    const { discoveryService } = await import('../../cluster/node/node-discovery.ts');
    const { clientListeners } = await import('../../actors/base/config/config.ts');
    return discoveryService({ ...node, listeners: clientListeners(node.config), environment: process.env });
  },
  lifeCycle: 'Client settings are computed for each request.',
} satisfies Feature;
