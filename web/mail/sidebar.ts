/** The side of the page: the button for a new message, the folders and the user's menu. On a narrow screen it is a drawer. */
import { type ComponentChildren, h, type VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { confirmed } from '../common/dialog.ts';
import { useLocation } from '../common/router.ts';
import { Brand } from '../common/shell.ts';
import { useLoad } from '../common/use-load.ts';
import { useSession } from '../sign-in/session.ts';
import { attempt, Avatar, IconButton, Menu, type MenuItems } from './controls.ts';
import { jmap } from './data/jmap.ts';
import { store, useStore } from './data/store.ts';
import { flushDrafts } from './drafts/start.ts';
import { onOpenDrawer } from './folders/drawer.ts';
import { FolderTree } from './folders/tree.ts';
import { formatSize } from './format.ts';
import { MailIcon } from './icons.ts';
import { notificationState, toggleNotifications } from './install/notifications.ts';
import { go } from './routes.ts';
import { words } from './words.ts';
import { compose } from './write/open.ts';

export const showKeyHelp = async (): Promise<void> => await (await import('./key-help.ts')).showKeyHelp();

export function Sidebar(): VNode<any> {
  const [isDrawer, setDrawer] = useState(false);
  const { href } = useLocation();
  useEffect(() => onOpenDrawer(() => setDrawer(true)), []);
  useEffect(() => setDrawer(false), [href]);
  const close = (): void => setDrawer(false);
  return h('div', { class: 'side' }, isDrawer ? h(Drawer, { close }) : h('header', null, h(Contents, null)));
}

function Drawer({ close }: { readonly close: () => void }): VNode<any> {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => dialog.current?.showModal(), []);
  // A click on the backdrop has the dialog as its target.
  const onClick = ({ target }: MouseEvent): void => {
    if (target === dialog.current || (target as Element).closest('a, .new-message')) dialog.current?.close();
  };
  return h(
    'dialog',
    { ref: dialog, class: 'drawer', 'aria-label': words.app.folders.title, onClose: close, onClick },
    h('div', null, h(Contents, { close: () => dialog.current?.close() })),
  );
}

function Contents({ close }: { readonly close?: () => void }): ComponentChildren {
  const onClick = (): Promise<void> => attempt(() => compose({ kind: 'new' }));
  const skip = (): void => (document.getElementById('list-grid') ?? document.getElementById('main'))?.focus();
  return [
    !close && h('button', { type: 'button', class: 'skip button', onClick: skip }, words.app.skipToList),
    h(
      'div',
      { class: 'side-top' },
      h(Brand, null),
      close && h(IconButton, { icon: 'close', label: words.app.folders.close, onClick: close }),
    ),
    h(
      'button',
      { type: 'button', class: 'button primary new-message', onClick },
      h(MailIcon, { name: 'compose' }),
      words.app.compose,
    ),
    h(FolderTree, null),
    h(QuotaLine, null),
    h(UserMenu, null),
  ];
}

function QuotaLine(): VNode<any> | null {
  const [changes, setChanges] = useState(0);
  const { ownId, isOnline } = useStore();
  useEffect(() => {
    let timer: number | undefined;
    // Every message changes the use, so a burst of them causes one request.
    const stop = store.onChange((_, types) => {
      if (!types.includes('Quota')) return;
      timer ??= window.setTimeout(() => {
        timer = undefined;
        setChanges((count) => count + 1);
      }, 2_000);
    });
    return () => {
      stop();
      clearTimeout(timer);
    };
  }, []);
  const read = async () => (ownId === '' ? null : (await jmap([['Quota/get', { accountId: ownId }]]))[0].list[0]);
  const quota = useLoad(read, [ownId, isOnline, changes]).value;
  if (!quota || quota.used < quota.hardLimit * 0.9) return null;
  const percent = Math.floor((100 * quota.used) / quota.hardLimit);
  const text = percent < 100 ? words.app.nearlyFull(percent, formatSize(quota.hardLimit)) : words.app.full;
  return h('a', { class: 'quota-line', href: '/account' }, text);
}

function UserMenu(): VNode<any> {
  const { username, identities } = useStore();
  const session = useSession();
  const name = identities.find(({ email }) => email === username)?.name || null;
  const signOut = async (): Promise<void> => {
    const isSaved = await flushDrafts();
    if (isSaved || (await confirmed({ ...words.app.unsavedQuestion, isDanger: true }))) await session.signOut();
  };
  const items = (notifications = notificationState()): MenuItems => [
    { icon: 'settings', label: words.app.settings, run: () => location.assign('/account/webmail') },
    notifications !== 'unsupported' && {
      icon: 'bell',
      label: notifications === 'on' ? words.app.notificationsOff : words.app.notificationsOn,
      run: async () => {
        if ((await toggleNotifications()) === 'blocked') throw new Error(words.app.notificationsBlocked);
      },
    },
    { icon: 'restore', label: words.app.deleted, run: () => go({ view: 'deleted' }) },
    { icon: 'keyboard', label: words.app.keys.title, run: showKeyHelp },
    { icon: 'info', label: words.app.help, run: () => window.open('/help/mail/using-webmail') },
    '-',
    { icon: 'signOut', label: words.app.signOut, run: signOut },
  ];
  return h(
    Menu,
    { label: words.app.account, class: 'user-menu', items },
    h(Avatar, { address: { name, email: username } }),
    h('span', null, name && h('strong', { dir: 'auto' }, name), h('small', null, username)),
    h(MailIcon, { name: 'more' }),
  );
}
