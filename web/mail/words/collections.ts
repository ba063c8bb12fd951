/** The words for the calendar and the contacts within the webmail. */
import { translated } from '../../common/language.ts';

const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`;

export const collections = translated('mailCollections', {
  createEvent: 'Create event',
  add: { calendar: 'Add to calendar', addressBook: 'Add to contacts' },
  addFile: 'Add',
  addNamed: {
    calendar: (name: string) => `Add ${name} to your calendar`,
    addressBook: (name: string) => `Add ${name} to your contacts`,
  },
  added: {
    calendar: (count: number) => `Added ${counted(count, 'event')} to your calendar.`,
    addressBook: (count: number) => `Added ${counted(count, 'contact')}.`,
  },
  existing: {
    calendar: (count: number) => `You already have ${counted(count, 'event')} from this file.`,
    addressBook: (count: number) => `You already have ${counted(count, 'contact')} from this file.`,
  },
  kept: {
    calendar: (count: number) => `You have another version of ${counted(count, 'event')}, which was kept.`,
    addressBook: (count: number) => `You have another version of ${counted(count, 'contact')}, which was kept.`,
  },
  empty: 'The file has nothing to add.',
  members: (count: number, missing: number) =>
    `Group of ${count}${missing > 0 ? `, without ${missing} who cannot be added` : ''}`,
  day: {
    changes: {
      details: 'Your calendar has different details for this event.',
      moved: 'This invitation is outdated. The event has changed since.',
      cancelled: 'This event has been cancelled since.',
    },
    isStored: 'In your calendar',
    isStillStored: 'This event is still in your calendar.',
    conflicts: (count: number) => (count === 0 ? 'No conflicts' : counted(count, 'conflict')),
    conflict: 'Conflict',
    unknown: 'Conflicts could not be checked',
    open: 'Open this day in your calendar',
  },
  person: {
    show: 'Contact details and recent mail',
    collapse: 'Collapse message',
    write: 'Write',
    open: 'Open contact',
    recent: 'Recent mail',
    none: 'No mail outside Junk and Trash.',
    all: 'Show all',
    doubtful: 'The message may not be from this person.',
  },
  told: {
    notified: (people: string) => `A message goes to ${people}.`,
    untold: (people: string) => `No message goes to ${people}.`,
    failed: (people: string) => `The message to ${people} was refused.`,
    held: (people: string) => `The message to ${people} is held for review.`,
  },
  propose: {
    title: 'Propose a time',
    explanation: (name: string) => `${name} decides whether the meeting moves. Your answer stays as it is.`,
    oneDate: 'The proposal is only for this date of the series.',
    start: 'Start',
    end: 'End',
    note: 'Note (optional)',
    send: 'Send proposal',
    unchanged: 'The meeting already has that time. Choose another one.',
    sent: (name: string) => `Proposal sent to ${name}.`,
  },
  offers: {
    take: 'Accept this time',
    moved: 'Meeting moved.',
    proposals: {
      taken: 'The meeting has this time now.',
      outdated: 'This proposal is outdated. The meeting has changed since, or the time has passed.',
      notFromGuest: 'The sender of this proposal is not a guest of the meeting.',
    },
    notRecorded: (person: string) => `Your calendar does not show this answer for ${person}.`,
    notListed: (person: string) => `${person} is not on the guest list.`,
    answerOf: 'Whose answer is this?',
    newGuest: 'A new guest',
    addGuest: 'Add as guest',
    added: 'Guest added.',
    record: 'Record answer',
    recorded: 'Answer recorded.',
    remove: 'Remove from calendar',
    removed: 'Removed from your calendar.',
    undo: 'Undo',
    undone: 'Undone.',
    concerns: (title: string) => `This changes “${title}” in your calendar.`,
    otherTime: 'Your calendar has this event at another time. An answer moves it.',
    otherOrganiser: (person: string) => `Your calendar has this event from another organiser: ${person}.`,
    takeOver: {
      title: 'Accept the new organiser?',
      text: (former: string, next: string) =>
        `This invitation replaces the event from ${former}. From then on, only ${next} can change it.`,
      submitLabel: 'Replace and answer',
    },
  },
} as const);
