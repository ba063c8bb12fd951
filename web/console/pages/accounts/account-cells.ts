/** How the list and the detail page show the state and the storage of an account. */
import { type ComponentChildren, h, type VNode } from 'preact';
import { formatBytes } from '../../../common/format.ts';
import { Badge } from '../../../common/layout.ts';
import type { Answer } from '../endpoints.ts';

const states = {
  active: { tone: 'good', text: 'Active' },
  invited: { tone: 'info', text: 'Invited' },
  noPassword: { tone: 'warning', text: 'No password' },
  shared: { tone: 'neutral', text: 'Shared mailbox' },
  forwarded: { tone: 'info', text: 'Forwarded' },
  disabled: { tone: 'warning', text: 'Disabled' },
  unfinished: { tone: 'bad', text: 'Unfinished' },
  alias: { tone: 'neutral', text: 'Alias' },
  group: { tone: 'info', text: 'Group' },
  forward: { tone: 'neutral', text: 'Forward' },
  discard: { tone: 'warning', text: 'Discards mail' },
} as const;

export const stateBadge = (state: keyof typeof states): VNode<any> =>
  h(Badge, { tone: states[state].tone }, states[state].text);

export function accountBadges({
  state,
  use,
  forward,
}: Pick<Answer<'account-show'>, 'state' | 'use' | 'forward'>): ComponentChildren {
  return [
    stateBadge(use == null || use === 'signsIn' ? state : use),
    forward !== null && [' ', stateBadge('forwarded')],
  ];
}

export function storageText({
  usedBytes,
  quotaBytes,
}: {
  readonly usedBytes: number;
  readonly quotaBytes: number;
}): string {
  return quotaBytes === 0 ? formatBytes(usedBytes) : `${formatBytes(usedBytes)} of ${formatBytes(quotaBytes)}`;
}
