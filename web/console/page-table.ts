/** The pages of the console, in the order of the navigation. */
import type { PageRow } from '../common/shell.ts';

export interface ConsolePage extends PageRow {
  /** The page is hidden from operators who may not call this endpoint. Null shows it to all. */
  readonly needs: string | null;
}

export const consolePages: readonly ConsolePage[] = [
  {
    path: 'overview',
    title: 'Overview',
    icon: 'chart',
    needs: 'stats',
    load: async () => (await import('./pages/overview.ts')).OverviewPage,
  },
  {
    path: 'cluster',
    title: 'Cluster',
    icon: 'cluster',
    needs: 'cluster-status',
    load: async () => (await import('./pages/cluster.ts')).ClusterPage,
  },
  {
    path: 'trace',
    title: 'Where is my mail?',
    icon: 'search',
    group: 'Mail',
    needs: 'trace-search',
    load: async () => (await import('./pages/trace/trace-page.ts')).TracePage,
  },
  {
    path: 'queue',
    title: 'Queue',
    icon: 'clock',
    group: 'Mail',
    needs: 'queue-list',
    load: async () => (await import('./pages/queue/queue-page.ts')).QueuePage,
  },
  {
    path: 'accounts',
    title: 'Accounts',
    icon: 'users',
    group: 'Directory',
    needs: 'account-search',
    load: async () => (await import('./pages/accounts/accounts-page.ts')).AccountsPage,
  },
  {
    path: 'domains',
    title: 'Domains',
    icon: 'globe',
    group: 'Directory',
    needs: 'domain-list',
    load: async () => (await import('./pages/domains/domains-page.ts')).DomainsPage,
  },
  {
    path: 'backups',
    title: 'Backups',
    icon: 'archive',
    group: 'System',
    needs: 'backup-status',
    load: async () => (await import('./pages/backups/backups-page.ts')).BackupsPage,
  },
  {
    path: 'settings',
    title: 'Settings',
    icon: 'settings',
    group: 'System',
    needs: 'settings-describe',
    load: async () => (await import('./pages/settings/settings-page.ts')).SettingsPage,
  },
  {
    path: 'operators',
    title: 'Operators',
    icon: 'shield',
    group: 'Access',
    needs: 'operator-list',
    load: async () => (await import('./pages/operators/operators-page.ts')).OperatorsPage,
  },
  {
    path: 'audit',
    title: 'Audit log',
    icon: 'list',
    group: 'Access',
    needs: 'audit',
    load: async () => (await import('./pages/audit/audit-page.ts')).AuditPage,
  },
  {
    path: 'security',
    title: 'Your sign-in',
    icon: 'key',
    group: 'Access',
    needs: null,
    load: async () => (await import('./pages/security.ts')).SecurityPage,
  },
];
