/** The arguments of NOTIFY (RFC 5465 §8). */
import { BadSyntax, shown } from '../../../mail/bad-syntax.ts';
import { Refusal } from '../dialogue.ts';
import { type MailboxFilter, readMailboxFilter } from '../mailbox-filters.ts';
import type { ArgumentReader } from '../syntax/argument-reader.ts';
import { type FetchItem, parseFetchList } from '../syntax/fetch-items.ts';

const messageEvents = ['MessageNew', 'MessageExpunge', 'FlagChange'] as const;
const folderEvents = ['MailboxName', 'SubscriptionChange', 'MailboxMetadataChange', 'ServerMetadataChange'] as const;
const supportedEvents = [...messageEvents, ...folderEvents];
/** Each change of a mailbox is tested against all of them. */
const filtersMax = 1_000;

export type NotifyEvent = (typeof supportedEvents)[number];

interface EventGroup {
  readonly filter: MailboxFilter;
  readonly events: ReadonlySet<NotifyEvent>;
  /** The attributes to send for each new message. */
  readonly items: readonly FetchItem[];
}

export interface NotifyRequest {
  readonly wantsStatus: boolean;
  /** Null if the client wants no events of the selected folder. */
  readonly selected: EventGroup | null;
  /** A folder gets the events of all groups that match it. No group is empty. */
  readonly others: readonly EventGroup[];
}

const isForSelected = ({ kind }: MailboxFilter): boolean => kind === 'selected' || kind === 'selected-delayed';

/** Returns null for NOTIFY NONE. @throws {BadSyntax} or {Refusal} */
export function parseNotify(reader: ArgumentReader): NotifyRequest | null {
  const action = reader.keyword();
  if (action === 'NONE') return null;
  if (action !== 'SET') throw new BadSyntax(`Unknown NOTIFY action ${shown(action)}; expected SET or NONE`);
  reader.space();
  const wantsStatus = !reader.isNext('(');
  if (wantsStatus) {
    if (reader.keyword() !== 'STATUS') throw new BadSyntax('Expected STATUS or an event group in parentheses');
    reader.space();
  }
  const groups = [readGroup(reader)];
  while (reader.take(' ')) groups.push(readGroup(reader));
  if (groups.filter(({ filter }) => isForSelected(filter)).length > 1)
    throw new BadSyntax('Only one event group can name the selected folder');
  if (groups.reduce((count, { filter }) => count + Math.max(1, filter.names.length), 0) > filtersMax)
    throw new Refusal('NOTIFICATIONOVERFLOW', `NOTIFY is limited to ${filtersMax} names; use subtree or personal`);
  const wanted = groups.filter(({ events }) => events.size > 0);
  const selected = wanted.find(({ filter }) => isForSelected(filter)) ?? null;
  return { wantsStatus, selected, others: wanted.filter((group) => group !== selected) };
}

function readGroup(reader: ArgumentReader): EventGroup {
  reader.expect('(');
  const filter = readMailboxFilter(reader);
  reader.space();
  const events = new Set<NotifyEvent>();
  let items: readonly FetchItem[] = [];
  let last: NotifyEvent | null = null;
  if (reader.isNext('(')) {
    reader.listOf(() => {
      if (last === 'MessageNew' && items.length === 0 && reader.isNext('(')) items = parseFetchList(reader);
      else events.add((last = readEvent(reader)));
    });
  } else if (reader.keyword() !== 'NONE') throw new BadSyntax('Expected NONE or events in parentheses');
  reader.expect(')');
  // RFC 5465 §5, §6.1.
  if (messageEvents.some((event) => events.has(event)) && !(events.has('MessageNew') && events.has('MessageExpunge')))
    throw new BadSyntax('Message events must include both MessageNew and MessageExpunge');
  if (isForSelected(filter) && folderEvents.some((event) => events.has(event)))
    throw new BadSyntax('The selected folder takes only message events; name it in another group for the others');
  if (!isForSelected(filter) && items.length > 0)
    throw new BadSyntax('MessageNew takes FETCH attributes only for the selected folder');
  return { filter, events, items };
}

function readEvent(reader: ArgumentReader): NotifyEvent {
  const name = reader.atom();
  const event = supportedEvents.find((each) => each.toLowerCase() === name.toLowerCase());
  if (event === undefined)
    throw new Refusal(`BADEVENT (${supportedEvents.join(' ')})`, `Unsupported event ${shown(name)}`);
  return event;
}
