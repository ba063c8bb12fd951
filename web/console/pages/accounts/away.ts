/** The card and the dialog for a colleague who is away. */
import { h, type VNode } from 'preact';
import { Button } from '../../../common/button.ts';
import { formatLastDay } from '../../../common/format.ts';
import { helpLink } from '../../../common/help.ts';
import { Card, Facts } from '../../../common/layout.ts';
import { loaded, Notice } from '../../../common/states.ts';
import { toast } from '../../../common/toast.ts';
import { useLoad } from '../../../common/use-load.ts';
import { useWhoami } from '../../whoami.ts';
import { type Answer, call } from '../endpoints.ts';
import { addressInput, askForm, type Field, itemLink, muted, orNull } from '../parts.ts';

type Away = Answer<'account-away'>['away'];

export function AwayCard({ account }: { readonly account: Answer<'account-show'> }): VNode<any> {
  const { address } = account;
  const { holds } = useWhoami();
  const load = useLoad(() => call('account-away', { address }), [account]);
  const current = load.value?.away;

  const edit = (): Promise<void> => markAway(address, current ?? null, holds('mail.read')).then(load.reload);
  const end = async (): Promise<void> => {
    await call('account-away', { address, away: null });
    toast(`${address} is back.`);
    load.reload();
  };
  const actions = holds('account.write') &&
    current !== undefined && [
      h(Button, { isSmall: true, onClick: edit }, current === null ? 'Mark as away' : 'Change absence'),
      current !== null && h(Button, { isSmall: true, kind: 'primary', onClick: end }, 'End absence'),
    ];

  return h(
    Card,
    { title: 'Absence', actions },
    loaded(load, ({ away, notes }) => [
      notes.map((note) => h(Notice, { tone: 'warning' }, note)),
      away === null
        ? muted('Ill or on leave? Set an automatic reply and a deputy, which end by themselves.')
        : awayFacts(away),
    ]),
  );
}

function awayFacts({ untilMs, reply, deputy, getsCopies, mayRead }: NonNullable<Away>): VNode<any> {
  return h(Facts, {
    facts: [
      ['Last day', formatLastDay(untilMs)],
      ['Automatic reply', reply === null ? muted('None') : h('bdi', null, reply || 'On')],
      ['Deputy', deputy === null ? muted('None') : itemLink('accounts', deputy)],
      ['Gets new mail', deputy && (getsCopies ? 'Yes' : 'No')],
      ['Reads the mailbox', deputy && (mayRead ? 'Yes' : 'No')],
    ],
  });
}

/** Returns the value of a date field, in the browser's time zone. */
const dayOf = (ms: number): string =>
  new Date(ms - new Date(ms).getTimezoneOffset() * 60_000).toISOString().slice(0, 10);

function markAway(address: string, before: Away, mayShare: boolean): Promise<unknown> {
  const hasDeputy: Field['isShown'] = ({ deputy = '' }) => deputy.trim() !== '';
  const lastDay = before === null ? '' : dayOf(before.untilMs - 1);
  const noAccess = `Your role cannot give access to mail.${before?.mayRead === true ? ' Saving ends the present access.' : ''}`;

  return askForm({
    title: `${address} is away`,
    text: [
      'This starts now. Their own filters, forward and shares stay as they are, and they get a notice. ',
      helpLink('mail/domains-and-accounts.md#a-colleague-is-away', 'How it works'),
    ],
    submitLabel: 'Save',
    fields: {
      day: {
        label: 'Last day',
        value: lastDay,
        hint: 'Everything below ends when this day is over.',
        input: { type: 'date', required: true, min: dayOf(Date.now()), max: '9998-12-31' },
      },
      reply: {
        label: 'Automatic reply',
        value: before?.reply ?? '',
        hint: 'Optional. Each sender gets it once a week.',
        input: { rows: 2 },
      },
      deputy: {
        label: 'Deputy',
        value: before?.deputy ?? '',
        hint: 'Optional. The address of the colleague who stands in.',
        input: { ...addressInput, required: false },
      },
      getsCopies: {
        label: 'Forward a copy of new mail to the deputy',
        value: before?.deputy == null || before.getsCopies ? 'on' : '',
        input: { type: 'checkbox' },
        isShown: hasDeputy,
      },
      mayRead: {
        label: 'Let the deputy read the mailbox',
        value: mayShare && before?.mayRead === true ? 'on' : '',
        hint: mayShare ? 'It appears beside their own folders, with all earlier mail.' : noAccess,
        input: { type: 'checkbox', disabled: !mayShare },
        isShown: hasDeputy,
      },
    },
    submit(values) {
      const deputy = orNull(values.deputy);
      const away = {
        untilMs:
          before !== null && values.day === lastDay ? before.untilMs : new Date(`${values.day}T12:00`).setHours(24),
        reply: orNull(values.reply),
        deputy,
        getsCopies: deputy !== null && values.getsCopies !== '',
        mayRead: deputy !== null && values.mayRead !== '',
      };
      return call('account-away', { address, away });
    },
  });
}
