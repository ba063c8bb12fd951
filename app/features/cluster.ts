/** Membership, replication and recovery. */
import type { Feature } from '../feature.ts';

export default {
  kinds: async () => [(await import('../../cluster/membership/metadata/cluster-actor.ts')).clusterActor],
  rowKeys: {
    cluster: {
      text: 'node names',
      hashes: 'CA keys, random secrets of join tokens',
      parameters: 'authority node secretHash',
    },
  },
  restore: { cluster: 'The cluster map is not restored: the node founds the cluster again.' },
  settings: async () => [(await import('../../actors/base/settings/replication.ts')).replicationSettings],
  settingSections: { copies: { topic: 'storage', title: 'Replicas', order: 30 } },
  metrics: async () => [(await import('../../cluster/node/metrics.ts')).clusterMetrics],
  permissions: {
    'cluster.read': { summary: 'See nodes, shards and leaders', roles: ['observer'] },
    'cluster.write': { summary: 'Drain, remove and rebuild nodes, move shards, recover the quorum' },
  },
  alerts: async () => (await import('../../actors/operations/alerts/rules.ts')).clusterAlerts,
  words: {
    cluster: { task: 'cluster', summary: 'Inspect nodes, shards and leaders' },
    init: { task: 'cluster' },
    join: { task: 'cluster' },
    drain: { task: 'cluster' },
    undrain: { task: 'cluster' },
    leave: { task: 'cluster' },
    move: { task: 'cluster' },
    rebalance: { task: 'cluster' },
    standby: { task: 'cluster', summary: 'Manage the non-voting replicas in a second region' },
    upgrade: { task: 'cluster', summary: 'Check the compatibility of a new version' },
    ca: { task: 'cluster', summary: 'Manage the certificate authority that authenticates nodes' },
    remove: { task: 'recovery' },
    replace: { task: 'recovery' },
    rebuild: { task: 'recovery' },
    promote: { task: 'recovery' },
    drill: { task: 'recovery' },
  },
  extendsWords: ['config'],
  endpoints: async () => (await import('../../cluster/admin/endpoints.ts')).endpoints,
  async commands({ configSchema, version, features }) {
    const { clusterCliRows } = await import('../../cluster/admin/cli/cli-rows.ts');
    const { forkRow } = await import('../../cluster/admin/cli/fork-row.ts');
    const { clusterWording } = await import('../../actors/admin/cluster-wording.ts');
    const { keepFirstSettings } = await import('../../runtime/config/first-settings.ts');
    const { newClusterSettings, splitSets } = await import('../../actors/base/settings/seeds.ts');
    const { settingCatalogue } = await import('../awaited-catalogues.ts');
    const { haproxyRow } = await import('../../actors/admin/set-up/balancer/haproxy-row.ts');
    const { drillRow } = await import('../../actors/admin/recover/drill-row.ts');
    const { joinDefaults } = await import('../../actors/base/config/production.ts');
    const { clusterListeners } = await import('../../cluster/admin/endpoints.ts');
    const rows = clusterCliRows(
      {
        version,
        configSchema,
        features,
        splitSets: (sets) => splitSets(settingCatalogue, sets),
        settingNames: settingCatalogue.names,
        keepFirstSettings: (data, sets) => keepFirstSettings(data, [...newClusterSettings, ...sets]),
        joinDefaults,
      },
      clusterWording,
    );
    const drill = drillRow(async (words) => (await import('../local-cluster/programs.ts')).runDrill(words));
    const fork = forkRow(async () => await (await import('../backup-program.ts')).backupProgram.loadForker());
    return [...rows, fork, haproxyRow(clusterListeners), drill];
  },
  lifeCycle: 'The cluster map describes only nodes and shards.',
} satisfies Feature;
