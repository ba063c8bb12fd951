/** Accounts and groups from an LDAP directory or Active Directory. */
import type { Feature } from '../feature.ts';

export default {
  kinds: async () => [(await import('../../actors/operations/directory-sync/schedule.ts')).directorySyncKind],
  rowKeys: { 'directory-sync': {} },
  restore: { 'directory-sync': 'An old request expires, and the next run reads the directory again.' },
  settings: async () => [
    (await import('../../actors/directory/ldap/settings.ts')).ldapSettings,
    (await import('../../actors/operations/directory-sync/service.ts')).syncSettings,
  ],
  settingSections: { ldap: { topic: 'directory', title: 'LDAP and Active Directory', order: 10 } },
  metrics: async () => [(await import('../../actors/operations/directory-sync/service.ts')).syncMetrics],
  permissions: {
    'directory.read': { summary: 'See the state and the reports of the LDAP sync', roles: ['observer'] },
    'directory.run': {
      summary: 'Run the LDAP sync, and hand local accounts with their mail to the directory',
      exposes: 'content',
    },
  },
  alerts: async () => (await import('../../actors/operations/alerts/rules.ts')).directoryAlerts,
  words: { directory: { task: 'access', summary: 'Take accounts and groups from an LDAP directory' } },
  commands: async () => [
    ...(await import('../../actors/admin/directory-sync/sync-cli.ts')).syncCli,
    (await import('../../actors/admin/directory-sync/test-cli.ts')).directoryTestCli,
  ],
  endpoints: async () => [
    ...(await import('../../actors/admin/directory-sync/sync-admin.ts')).syncAdmin,
    (await import('../../actors/admin/directory-sync/test.ts')).directoryTest,
  ],
  async service({ config, isWitness, clock, log, map }) {
    if (isWitness) return null;
    const { syncService } = await import('../../actors/operations/directory-sync/service.ts');
    const { isOn } = await import('../../cluster/membership/metadata/features.ts');
    const entry = new URL('../directory-sync-worker.ts', import.meta.url);
    return syncService({ node: config.node.id, clock, log, entry, config, isSupported: () => isOn(map(), '0.2.0') });
  },
  lifeCycle: 'The reports of the latest runs name addresses, until later runs replace them.',
} satisfies Feature;
