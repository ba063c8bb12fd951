/** Entry point of the self-service pages. */
import { h } from 'preact';
import { hasWebmail, type PageRow, Shell } from '../common/shell.ts';
import { applyTheme } from '../mail/account/theme.ts';
import { account } from '../mail/words/account.ts';
import { startApp } from '../sign-in/gate.ts';
import { RequiredPasswordChange } from './password-form.ts';

const allPages: readonly PageRow[] = [
  {
    path: 'overview',
    title: 'Overview',
    help: 'mail/self-service.md',
    icon: 'user',
    load: async () => (await import('./pages/overview.ts')).OverviewPage,
  },
  {
    path: 'webmail',
    title: account.settings.title,
    help: 'mail/using-webmail.md',
    icon: 'mail',
    group: 'Mail',
    load: async () => (await import('./pages/webmail.ts')).WebmailPage,
  },
  {
    path: 'forwarding',
    title: 'Forwarding',
    help: 'mail/self-service.md',
    icon: 'forward',
    group: 'Mail',
    load: async () => (await import('./pages/forwarding.ts')).ForwardingPage,
  },
  {
    path: 'vacation',
    title: 'Vacation reply',
    help: 'mail/self-service.md',
    icon: 'clock',
    group: 'Mail',
    load: async () => (await import('./pages/vacation.ts')).VacationPage,
  },
  {
    path: 'filters',
    title: 'Filters',
    help: 'mail/self-service.md#filters',
    icon: 'filter',
    group: 'Mail',
    load: async () => (await import('./pages/filters.ts')).FiltersPage,
  },
  {
    path: 'quarantine',
    title: 'Quarantine',
    help: 'mail/quarantine.md',
    icon: 'pause',
    group: 'Mail',
    load: async () => (await import('./pages/quarantine.ts')).QuarantinePage,
  },
  {
    path: 'groups',
    title: 'Groups',
    help: 'mail/self-service.md#groups',
    icon: 'users',
    group: 'Mail',
    load: async () => (await import('./pages/groups.ts')).GroupsPage,
  },
  {
    path: 'clients',
    title: 'Mail clients',
    help: 'mail/mail-clients.md',
    icon: 'device',
    group: 'Mail',
    load: async () => (await import('./pages/clients.ts')).ClientsPage,
  },
  {
    path: 'security',
    title: 'Your sign-in',
    help: 'mail/self-service.md#passwords',
    icon: 'shield',
    group: 'Security',
    load: async () => (await import('./pages/security.ts')).SecurityPage,
  },
  {
    path: 'app-passwords',
    title: 'App passwords',
    help: 'mail/self-service.md#passwords',
    icon: 'key',
    group: 'Security',
    load: async () => (await import('./pages/app-passwords.ts')).AppPasswordsPage,
  },
];

const pages = allPages.filter(({ path }) => hasWebmail || path !== 'webmail');

if (hasWebmail) applyTheme();
startApp('account', ({ state, signOut }) =>
  state.mustChangePassword
    ? h(RequiredPasswordChange, null)
    : h(Shell, { base: '/account', pages, user: { name: state.name }, signOut }),
);
