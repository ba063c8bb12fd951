/** The card of a calendar part: what, when, where and who, and the buttons that answer an invitation (RFC 6047). */
import { type ComponentChildren, h, type VNode } from 'preact';
import { useMemo } from 'preact/hooks';
import { send } from '../../common/api.ts';
import { Button } from '../../common/button.ts';
import { toast, toastError } from '../../common/toast.ts';
import { useAction, useLoad } from '../../common/use-load.ts';
import { blobUrl, withRetries } from '../data/jmap.ts';
import type { BodyPart, Email, Message } from '../data/objects.ts';
import { nameOf } from '../format.ts';
import { MailIcon, type MailIconName } from '../icons.ts';
import { answererOf, mayAnswer, type MessageProps, remember } from '../origin/facts.ts';
import { words } from '../words.ts';
import type { Sender } from '../write/reply.ts';
import { calendarBytesMax, decodeCalendar } from './icalendar.ts';
import { type Answer, type Invitation, type Person, readInvitation, replyTo, whenOf } from './invitation.ts';

const answers: readonly Answer[] = ['ACCEPTED', 'TENTATIVE', 'DECLINED'];
const guestsShownMax = 100;

const keywordOf = (answer: Answer): string => `$invitation${answer.toLowerCase()}`;
const answerOf = ({ status }: Person): Answer | undefined => answers.find((each) => each === status);
const isSame = (a: { readonly email: string }, b: { readonly email: string }): boolean =>
  a.email.toLowerCase() === b.email.toLowerCase();

type Part = BodyPart & { readonly 'header:Content-Type'?: string | null };

async function download({ accountId }: Message, part: Part): Promise<Invitation | null> {
  if (part.blobId === null || part.size > calendarBytesMax) return null;
  const url = blobUrl(accountId, part.blobId, 'invite.ics', 'application/octet-stream');
  const bytes = await withRetries({ retries: 2 }, async () => (await send('GET', url)).arrayBuffer());
  const charset = /charset="?([\w-]+)/i.exec(part['header:Content-Type'] ?? '')?.[1];
  return readInvitation(decodeCalendar(new Uint8Array(bytes), charset));
}

const line = (icon: MailIconName, ...content: ComponentChildren[]): VNode<any> =>
  h('div', { class: 'invitation-line' }, h(MailIcon, { name: icon }), h('div', null, ...content));

function guests(attendees: readonly Person[]): VNode<any> {
  const text = words.origin.invitation;
  const item = (person: Person): VNode<any> => {
    const answer = answerOf(person);
    const facts = [person.name && person.email, answer && text.statuses[answer]].filter(Boolean).join(' · ');
    return h('li', null, h('bdi', null, nameOf(person)), ' ', h('small', { class: 'muted' }, facts));
  };
  const more = attendees.length - guestsShownMax;
  return h(
    'details',
    null,
    h('summary', null, text.guests(attendees.length), h(MailIcon, { name: 'down' })),
    h('ul', null, attendees.slice(0, guestsShownMax).map(item), more > 0 && h('li', null, text.more(more))),
  );
}

export function InvitationCard({ message, part, email }: MessageProps & { readonly part: Part }): VNode<any> | null {
  const text = words.origin.invitation;
  const { value: invitation, error, reload } = useLoad(() => download(message, part), [part.blobId]);
  const when = useMemo(() => invitation && whenOf(invitation), [invitation]);
  if (invitation === null) return null;
  if (invitation === undefined) {
    const failure =
      error && h('p', null, `${text.unreadable} `, h(Button, { isSmall: true, onClick: reload }, text.retry));
    return h('div', { class: 'invitation is-loading' }, failure);
  }
  const { method, isCancelled, title, place, organiser, attendees, otherEvents } = invitation;
  const replier = method === 'REPLY' ? attendees.find(answerOf) : undefined;
  const badge = isCancelled ? text.cancelled : method === 'COUNTER' && text.proposed;
  const isLink = /^https:\/\/[\w.-]+(?:\/\S*)?$/.test(place);
  return h(
    'div',
    { class: `invitation${isCancelled ? ' is-cancelled' : ''}`, role: 'group', 'aria-label': text.label },
    h(
      'div',
      { class: 'invitation-date', 'aria-hidden': 'true' },
      when ? [h('small', null, when.month), h('strong', null, when.day)] : h(MailIcon, { name: 'calendar' }),
    ),
    h(
      'div',
      { class: 'invitation-facts' },
      h(
        'p',
        { class: 'invitation-title' },
        h('strong', null, h('bdi', null, title || text.untitled)),
        badge && h('span', { class: `badge ${isCancelled ? 'bad' : 'info'}` }, badge),
      ),
      when && line('clock', when.text, when.repeats && h('div', { class: 'muted' }, when.repeats)),
      place &&
        line(
          'place',
          isLink ? h('a', { href: place, target: '_blank', rel: 'noreferrer' }, place) : h('bdi', null, place),
        ),
      replier
        ? line('user', text.replied[answerOf(replier)!](nameOf(replier)))
        : organiser && line('user', h('span', { title: organiser.email }, text.organiser(nameOf(organiser)))),
      !replier && attendees.length > 0 && line('users', guests(attendees)),
      otherEvents > 0 && h('p', { class: 'muted' }, text.otherEvents(otherEvents)),
    ),
    method === 'REQUEST' && !isCancelled && organiser && email && mayAnswer({ message, email })
      ? h(Answers, { message, email, invitation, organiser })
      : null,
  );
}

interface AnswersProps {
  readonly message: Message;
  readonly email: Email;
  readonly invitation: Invitation;
  readonly organiser: Person;
}

async function sendAnswer(props: AnswersProps, { identity, from }: Sender, answer: Answer): Promise<void> {
  const { email, invitation, organiser } = props;
  const text = words.origin.invitation;
  // The organiser's calendar looks for the address as it has spelled it.
  const invited = invitation.attendees.find((each) => isSame(each, from))?.email ?? from.email;
  const { sendNow } = await import('../drafts/send-now.ts');
  const subParts = [
    { partId: 'text', type: 'text/plain' },
    { partId: 'calendar', type: 'text/calendar; method=REPLY' },
  ];
  // Without References: in the conversation, the reply would fold the invitation away.
  const reply = {
    from: [from],
    to: [{ name: organiser.name, email: organiser.email }],
    subject: `${text.statuses[answer]}: ${(invitation.title || text.untitled).replace(/\s+/g, ' ')}`,
    bodyStructure: { type: 'multipart/alternative', subParts },
    bodyValues: {
      text: { value: `${text.replied[answer](nameOf(from))}\n` },
      calendar: { value: replyTo(invitation, { name: from.name, email: invited }, answer, Date.now()) },
    },
  };
  await sendNow(reply, identity);
  toast(text.sent(nameOf(organiser)));
  await remember(email, Object.fromEntries(answers.map((each) => [keywordOf(each), each === answer || null])));
}

function Answers(props: AnswersProps): VNode<any> | null {
  const { message, email, invitation, organiser } = props;
  const text = words.origin.invitation;
  const { isBusy, run } = useAction(toastError);
  const guests = invitation.attendees.filter((each) => !isSame(each, organiser));
  const sender = answererOf({ ...message, to: [...guests, ...(message.to ?? [])] });
  if (sender === undefined || isSame(sender.from, organiser)) return null;
  const button = (answer: Answer): VNode<any> => {
    const isChosen = email.keywords[keywordOf(answer)] === true;
    const onClick = (): void => run(() => isChosen || sendAnswer(props, sender, answer));
    const attributes = { type: 'button', 'aria-pressed': isChosen, 'aria-busy': isBusy, onClick };
    return h(
      'button',
      { ...attributes, class: `button small ${isChosen ? 'primary' : 'normal'}` },
      text.answers[answer],
    );
  };
  const isFromOrganiser = message.from?.some((each) => isSame(each, organiser));
  return h(
    'div',
    { class: 'invitation-answers' },
    h('span', null, text.going),
    answers.map(button),
    !isFromOrganiser && h('small', { class: 'muted' }, text.goesTo(organiser.email)),
  );
}
