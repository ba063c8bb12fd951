/** Entry point of the self-service pages. */
import { h } from 'preact';
import { type PageRow, Shell } from '../common/shell.ts';
import { startApp } from '../sign-in/gate.ts';
import { RequiredPasswordChange } from './password-form.ts';

const pages: readonly PageRow[] = [
  {
    path: 'overview',
    title: 'Overview',
    icon: 'user',
    load: async () => (await import('./pages/overview.ts')).OverviewPage,
  },
  {
    path: 'forwarding',
    title: 'Forwarding',
    icon: 'forward',
    group: 'Mail',
    load: async () => (await import('./pages/forwarding.ts')).ForwardingPage,
  },
  {
    path: 'vacation',
    title: 'Vacation reply',
    icon: 'clock',
    group: 'Mail',
    load: async () => (await import('./pages/vacation.ts')).VacationPage,
  },
  {
    path: 'filters',
    title: 'Filters',
    icon: 'filter',
    group: 'Mail',
    load: async () => (await import('./pages/filters.ts')).FiltersPage,
  },
  {
    path: 'clients',
    title: 'Mail clients',
    icon: 'device',
    group: 'Mail',
    load: async () => (await import('./pages/clients.ts')).ClientsPage,
  },
  {
    path: 'security',
    title: 'Your sign-in',
    icon: 'shield',
    group: 'Security',
    load: async () => (await import('./pages/security.ts')).SecurityPage,
  },
  {
    path: 'app-passwords',
    title: 'App passwords',
    icon: 'key',
    group: 'Security',
    load: async () => (await import('./pages/app-passwords.ts')).AppPasswordsPage,
  },
];

startApp('account', ({ state, signOut }) =>
  state.mustChangePassword
    ? h(RequiredPasswordChange, null)
    : h(Shell, { base: '/account', pages, user: { name: state.name }, signOut }),
);
