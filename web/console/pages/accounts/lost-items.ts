/** The dialog that brings back the deleted events or contacts of an account. It counts them first. */
import { type ComponentChildren, h, type VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { Button } from '../../../common/button.ts';
import { Dialog } from '../../../common/dialog.ts';
import { Form, SelectField } from '../../../common/form.ts';
import { formatCount } from '../../../common/format.ts';
import { Empty, loaded, Loading } from '../../../common/states.ts';
import { toast } from '../../../common/toast.ts';
import { useLoad } from '../../../common/use-load.ts';
import { type Answer, call } from '../endpoints.ts';
import { periods, sinceMsOf } from '../parts.ts';

const types = [
  { value: 'calendar', label: 'Events and calendars', item: 'event', collection: 'calendar' },
  { value: 'addressBook', label: 'Contacts and address books', item: 'contact', collection: 'address book' },
] as const;

interface Total {
  restored: number;
  reinvited: number;
  withoutRoom: number;
  readonly created: Set<string>;
  readonly problems: string[];
}

interface Props {
  readonly address: string;
  readonly onClose: () => void;
}

export function UndeleteItems({ address, onClose }: Props): VNode<any> {
  const [chosen, setChosen] = useState('calendar');
  const [hours, setHours] = useState('24');
  const [done, setDone] = useState<number | null>(null);
  const [closing] = useState(() => new AbortController());
  useEffect(() => () => closing.abort(), []);
  const { value: type, item, collection } = types.find(({ value }) => value === chosen)!;

  async function undelete(dryRun: boolean): Promise<Total> {
    const args = { address, type, sinceMs: sinceMsOf(hours), dryRun };
    const total: Total = { restored: 0, reinvited: 0, withoutRoom: 0, created: new Set(), problems: [] };
    let after: string | null = null;
    do {
      if (!dryRun) setDone(total.restored);
      const page: Answer<'collections-undelete'> = await call('collections-undelete', { ...args, after });
      total.restored += page.restored;
      total.reinvited += page.reinvited;
      total.withoutRoom += page.withoutRoom;
      total.problems.push(...page.failures.map(({ problem }) => problem));
      for (const name of page.created) total.created.add(name);
      after = page.next;
    } while (after !== null && !closing.signal.aborted);
    return total;
  }

  const load = useLoad(() => undelete(true), [type, hours]);
  const amount = ({ restored, created }: Total): string =>
    formatCount(restored, item) + (created.size > 0 ? ` and ${formatCount(created.size, collection)}` : '');

  async function onSubmit(): Promise<void> {
    const total = await undelete(false).finally(() => setDone(null));
    const { problems } = total;
    toast(`Brought back ${amount(total)}.`);
    if (problems.length > 0) throw new Error(`${formatCount(problems.length, item)} did not return. ${problems[0]}`);
    onClose();
  }

  function content(total: Total): ComponentChildren {
    const { restored, created, reinvited, withoutRoom, problems } = total;
    if (load.error !== null) return null;
    if (restored + created.size === 0)
      return h(
        Empty,
        { title: 'Nothing to bring back' },
        problems[0] ?? 'Choose a longer time, or restore from a backup.',
      );

    return h(
      Form,
      { onSubmit, submitLabel: `Undelete ${amount(total)}`, actions: h(Button, { onClick: onClose }, 'Cancel') },
      reinvited > 0 && h('p', null, `The guests of ${formatCount(reinvited, 'cancelled meeting')} are invited again.`),
      withoutRoom > 0 &&
        h('p', null, `A room declines ${formatCount(withoutRoom, 'meeting')}, so the organiser must choose another.`),
      created.size > 0 && h('p', null, 'Shares and links do not return.'),
      done !== null && h('progress', { 'aria-label': 'Items brought back', value: done, max: restored }),
    );
  }

  const input = { disabled: done !== null };
  return h(
    Dialog,
    { title: `Undelete events or contacts of ${address}`, onClose },
    h(SelectField, { label: 'What was deleted?', value: chosen, options: types, onChange: setChosen, input }),
    h(SelectField, { label: 'When was it deleted?', value: hours, options: periods, onChange: setHours, input }),
    load.isLoading ? h(Loading, null) : loaded(load, content),
  );
}
