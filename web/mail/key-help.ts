/** The dialog that lists the keyboard shortcuts. */
import { h, type VNode } from 'preact';
import { Dialog, showDialog } from '../common/dialog.ts';
import { keyGroups, type KeyName } from './keys.ts';
import { words } from './words.ts';

export function showKeyHelp(): Promise<void> {
  const text = words.app.keys;
  const typed = (key: string): string => key.replace(/^[A-Z]$/, 'Shift+$&');
  const sequence = (keys: string): unknown[] =>
    keys.split(' ').flatMap((key, index) => [index > 0 && ` ${text.sequence} `, h('kbd', null, typed(key))]);
  const group = ([name, keys]: [string, Readonly<Record<string, readonly string[]>>]): VNode<any> =>
    h(
      'section',
      null,
      h('h3', null, text.groups[name as keyof typeof keyGroups]),
      h(
        'dl',
        null,
        Object.entries(keys).map(([action, [first]]) => [
          h('dt', null, text[action as KeyName]),
          h('dd', null, ...(sequence(first!) as VNode[])),
        ]),
      ),
    );
  return showDialog((close) =>
    h(
      Dialog,
      { title: text.title, isWide: true, onClose: close },
      h('div', { class: 'key-help', tabIndex: 0 }, Object.entries(keyGroups).map(group)),
    ),
  );
}
