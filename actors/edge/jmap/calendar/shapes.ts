/**
 * The arguments and results of the calendar's methods. It imports nothing, so that pages can use its types.
 *
 * Each method also takes `accountId`, which is the user's own, even for a shared collection. A refusal is a method error whose type is
 * its code, such as `noSuchItem`, `notPermitted`, `organiserOnly` or `roomTaken`. A WebSocket that names the type `Collection`
 * reports changes of all calendars and address books that the user sees.
 */

export interface CollectionInfo {
  /** Unique within its type. The user's main one is `default`. */
  readonly id: string;
  readonly type: 'calendar' | 'addressBook';
  /** Empty for a main one that the user has not named. */
  readonly title: string;
  /** `#rrggbb` */
  readonly colour: string | null;
  readonly source: 'own' | 'shared' | 'room' | 'organisation';
  readonly owner: Person;
  readonly mayWrite: boolean;
  /** Queries leave it out unless they name it. */
  readonly isHidden: boolean;
  /** It is not hidden, and its box in the sidebar is ticked. The pages name these in their queries. */
  readonly isShown: boolean;
  readonly itemCount: number;
  /** Changes with each item. */
  readonly state: string;
  /** The user sees only the time of a private event, also of one that they save. */
  readonly masksPrivate?: true;
  /** The owner's reminders for a new event. Only a calendar that the user may write to has them. */
  readonly defaultReminders?: Readonly<Record<'timed' | 'allDay', readonly Reminder[]>>;
  /** Only a subscribed calendar has it. It cannot be shared or written to. Removing it ends the subscription. */
  readonly feed?: { readonly url: string; readonly refreshedMs: number | null; readonly error: string | null };
}

export interface Person {
  readonly email: string;
  readonly name: string;
}

export type Answer = 'accepted' | 'tentative' | 'declined';

/** A person, a group or a room. */
export interface Guest extends Person {
  readonly isOptional?: boolean;
  /** Set by the server. */
  readonly answer?: Answer | 'none';
  /** Set by the server, if the invitation could not be delivered, or the guest's account was removed. */
  readonly isUnreachable?: boolean;
  /** Set by the server, if the invitation waits for a review. */
  readonly isHeld?: boolean;
  /** Set by `Event/get` for a user who may edit the event, if the guest has not got the event from this server, and needs it. */
  readonly isUntold?: boolean;
}

export interface Reminder {
  readonly by: 'notification' | 'mail';
  /** Before the start, which is midnight for an all-day event. Negative if after it. */
  readonly minutesBefore: number;
}

/** A linked or an embedded file. With neither `url` nor `data`, it is at a place that a page cannot open, such as a `cid:` URL. */
export interface Attachment {
  /** Can be empty. */
  readonly name: string;
  /** The media type that its author claims, or ''. Never render the file by it. */
  readonly type: string;
  /** HTTP or HTTPS. */
  readonly url: string | null;
  /** Base64. */
  readonly data: string | null;
}

export interface EventTime {
  /** `2027-03-01` if all-day, else `2027-03-01T09:00:00` in `timeZone`. A change may instead give an instant, with `Z` or an offset. */
  readonly start: string;
  /** Exclusive, also as a date. */
  readonly end: string;
  /** A name that `Intl` knows. Null for dates, and for a floating time, which ignores an offset. */
  readonly timeZone: string | null;
  readonly isAllDay: boolean;
}

export type Weekday = 'MO' | 'TU' | 'WE' | 'TH' | 'FR' | 'SA' | 'SU';

export interface Repetition {
  readonly frequency: 'daily' | 'weekly' | 'monthly' | 'yearly';
  readonly interval: number;
  /** Only if weekly. None stands for the day of the start. */
  readonly weekdays: readonly Weekday[];
  /** Only if monthly or yearly. Null repeats the start's date; 1 to 5, or -1 for the last, repeats its weekday. */
  readonly weekOfMonth: number | null;
  /** Counts from the start of the series. */
  readonly count: number | null;
  /** The last date, inclusive. */
  readonly until: string | null;
}

export interface EventFields {
  readonly title: string;
  readonly time: EventTime;
  readonly place: string;
  readonly description: string;
  /** Any text: check its scheme before you link it. */
  readonly link: string;
  /** A node of release 0.3.0 leaves it out. */
  readonly attachments?: readonly Attachment[];
  /** Without the organiser. */
  readonly guests: readonly Guest[];
  readonly rooms: readonly Guest[];
  readonly reminders: readonly Reminder[];
  /** Applies to the entire series. */
  readonly isPrivate: boolean;
  readonly isBusy: boolean;
  /** A rule that is not understood stays until a change replaces it. */
  readonly repetition: Repetition | 'notUnderstood' | null;
}

export interface EventRef {
  readonly collectionId: string;
  readonly name: string;
  /** The original start of an occurrence. Null for an event that does not repeat, or for the start of a series. */
  readonly recurrenceId: number | null;
}

export interface EventOccurrence extends Pick<EventFields, 'title' | 'time' | 'place' | 'isPrivate' | 'isBusy'> {
  /** `ref` as one string. */
  readonly id: string;
  readonly ref: EventRef;
  readonly uid: string;
  /** For the viewer's zone: `2027-03-01` or `2027-03-01T09:00:00+01:00`. */
  readonly start: string;
  readonly end: string;
  readonly isAllDay: boolean;
  readonly isRepeating: boolean;
  readonly isCancelled: boolean;
  /** The viewer may see only the time. The title is empty. */
  readonly isMasked: boolean;
  readonly hasGuests: boolean;
  /** A room has declined, or its request could not be delivered. */
  readonly lacksRoom: boolean;
  /** The answer of the calendar's owner. Null unless the owner is a guest. */
  readonly answer: Answer | 'none' | null;
  /** The viewer may remove it, answer, and change its reminders, privacy and busy state. */
  readonly mayWrite: boolean;
  /** The viewer may change all fields. */
  readonly mayEdit: boolean;
}

export interface EventDetails extends EventOccurrence, EventFields {
  readonly organiser: Person | null;
  /** A room has declined the series for a clash, and has not been asked for its free dates. */
  readonly mayBookFreeDates: boolean;
  /** The viewer may propose another time. */
  readonly mayPropose?: boolean;
  /** A guest lacks the invitation, and the viewer may send it. */
  readonly mayInvite?: boolean;
}

export interface Proposal {
  readonly time: EventTime;
  readonly comment?: string;
}

export type Scope = 'this' | 'following' | 'all';

/** Opaque. It holds all that an Undo needs, so any node can run it. */
export type UndoToken = string;

export type EventAction = EventRequest & {
  /** Sends no message, and neither does the Undo. The calendars of colleagues and rooms still follow. */
  readonly sendsNoMail?: boolean;
};

type EventRequest =
  /** Repeating it with the same `uid`, such as a UUID, creates no second event. */
  | {
      readonly action: 'create';
      readonly collectionId: string;
      readonly uid: string;
      readonly fields: Partial<EventFields> & Pick<EventFields, 'time'>;
    }
  /**
   * `base` has the values that the user saw: the occurrence or its details will do. Only fields that differ from it are written, and a
   * field without a base overwrites. `time` is that of the occurrence: with a wider scope, the others shift as it does.
   */
  | {
      readonly action: 'update';
      readonly ref: EventRef;
      readonly scope: Scope;
      readonly fields: Partial<EventFields>;
      readonly base: Partial<EventFields>;
      /** The id of another calendar, for the series that contains the occurrence afterwards. */
      readonly moveTo?: string;
    }
  | { readonly action: 'remove'; readonly ref: EventRef; readonly scope: Scope }
  | { readonly action: 'answer'; readonly ref: EventRef; readonly scope: Scope; readonly answer: Answer }
  /** Asks the rooms that have declined a series to take the dates on which they are free. It has no Undo. */
  | { readonly action: 'bookFreeDates'; readonly ref: EventRef }
  /** Sends the invitation to the guests with `isUntold` or `isUnreachable`. */
  | { readonly action: 'invite'; readonly ref: EventRef }
  /** Mails the organiser a proposal for this occurrence. It changes no calendar. */
  | ({ readonly action: 'propose'; readonly ref: EventRef } & Proposal)
  /** Keeps later changes of other fields. It is refused with `cannotUndo` if the same field has changed again. */
  | { readonly action: 'undo'; readonly undo: UndoToken };

export type Conflict = {
  [Field in keyof EventFields]-?: {
    readonly field: Field;
    readonly mine: EventFields[Field];
    readonly theirs: EventFields[Field];
  };
}[keyof EventFields];

/** The addresses that a change concerns. Each is in one list. */
export interface Told {
  /** A message is on its way to them. */
  readonly notified: readonly string[];
  /** They get no message. */
  readonly untold: readonly string[];
  /** Their message was refused. A later refusal, or that of a cancellation, is reported by mail. */
  readonly failed?: readonly string[];
  /** Their message waits for a review. */
  readonly held?: readonly string[];
}

export interface EventChange {
  /** The occurrence afterwards. Null after a removal or an Undo. */
  readonly ref: EventRef | null;
  /** Null if nothing has changed, and after an Undo. */
  readonly undo: UndoToken | null;
  /** With any, nothing was saved. Send the change again with `theirs` in `base` and the user's choice in `fields`. */
  readonly conflicts: readonly Conflict[];
  readonly told?: Told;
}

export interface EventList {
  /** Ordered by start. */
  readonly list: readonly EventOccurrence[];
  /** False if a limit has left some out. */
  readonly isComplete: boolean;
}

export interface Period {
  readonly startMs: number;
  readonly endMs: number;
}

export interface BusyTime extends Period {
  readonly isTentative: boolean;
}

export interface WorkingHours {
  readonly days: readonly Weekday[];
  /** Such as `09:00`. An end that is not after the start is on the next day. */
  readonly start: string;
  readonly end: string;
  readonly timeZone: string;
}

/** The times outside a person's working hours. */
export interface OffHours {
  readonly periods: readonly Period[];
  /** False if the person has set none. They are then 9:00 to 17:00 from Monday to Friday. */
  readonly isSet: boolean;
  readonly timeZone: string | null;
}

export interface BookableRoom extends Person {
  readonly seats: number | null;
}

/** The message for a push subscription that has keys, and names the type `Reminder`. */
export interface ReminderPush {
  readonly '@type': 'Reminder';
  /** A repeated message has the same one. */
  readonly tag: string;
  readonly ref: EventRef;
  readonly title: string;
  readonly place: string;
  /** An instant with `Z`, or a local time. */
  readonly start: string;
  readonly isAllDay: boolean;
}

export interface CalendarMethods {
  /** Includes hidden ones, and leaves out calendars that only hold tasks. */
  'Collection/get': {
    args: { type?: CollectionInfo['type'] };
    result: { readonly state: string; readonly list: readonly CollectionInfo[] };
  };
  /** `start` and `end` are dates or times in `timeZone`, or instants, at most 400 days apart. */
  'Event/query': {
    args: { start: string; end: string; timeZone: string; collectionIds?: readonly string[] };
    result: EventList;
  };
  /** Finds the events nearest to now that have a word starting with each word of `text`. A series gives its next or last occurrence. */
  'Event/search': {
    args: { text: string; timeZone: string; collectionIds?: readonly string[]; limit?: number };
    result: EventList;
  };
  /** Returns null for an event that no longer exists. */
  'Event/get': { args: { ref: EventRef; timeZone: string }; result: { readonly event: EventDetails | null } };
  /** Returns at once. The events, or `feed.error`, follow by push. Without a title, it takes that of the source. */
  'Collection/subscribe': { args: { url: string; title?: string; colour?: string }; result: { readonly id: string } };
  /** Fetches a subscribed calendar again within a minute. */
  'Collection/refresh': { args: { id: string }; result: object };
  /** Stores the zone in which all-day events remind the user. */
  'Reminder/setZone': { args: { timeZone: string }; result: object };
  'Event/set': { args: EventAction; result: EventChange };
  /**
   * Takes at most 100 addresses and 62 days. `except` is the stored occurrence that the user edits, which then blocks nothing.
   * `busy` is null if the times are not known, for any reason.
   */
  'FreeBusy/query': {
    args: Period & {
      emails: readonly string[];
      timeZone: string;
      except?: Period & { collectionId: string; uid: string };
    };
    result: {
      readonly list: readonly {
        readonly email: string;
        readonly busy: readonly BusyTime[] | null;
        readonly offHours: OffHours | null;
      }[];
    };
  };
  /** `hours` is null unless the user has set some. A client's hours that differ by day are returned as those of its first day. */
  'WorkingHours/get': { args: object; result: { readonly hours: WorkingHours | null } };
  'WorkingHours/set': { args: { hours: WorkingHours | null }; result: object };
  /** Lists the rooms that the user may book, by name. */
  'Room/query': { args: object; result: { readonly list: readonly BookableRoom[] } };
}
