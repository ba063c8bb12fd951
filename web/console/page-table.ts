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
    path: 'security',
    title: 'Your sign-in',
    icon: 'key',
    group: 'Access',
    needs: null,
    load: async () => (await import('./pages/security.ts')).SecurityPage,
  },
];
