/**
 * The methods of the capability `urn:ringpost:webmail`. They serve Ringpost's own pages, so the session does not advertise them.
 * With the webmail off they are refused, but a request may still name the capability: an open page can then finish sending.
 */
import { settingsOfCore } from '../../../base/live-settings.ts';
import { webmailOffBy } from '../../../base/webmail-settings.ts';
import type { CollectionMethod } from '../calendar/context.ts';
import { capability, JmapError, type Method, type MethodTable } from '../call.ts';
import { queryDeleted, recoverDeleted } from './deleted.ts';
import { originMethods } from './origin-methods.ts';
import { queryPeople } from './people.ts';
import { getPreferences, setPreferences } from './preferences.ts';
import { querySenderAddresses } from './sender-addresses.ts';

const whileOn = (run: Method['run']): Method => ({
  capability: capability.webmail,
  async run(call, args) {
    if (webmailOffBy(await settingsOfCore(call.services.core)) !== null)
      throw new JmapError('forbidden', 'The webmail is turned off. Ask your administrator, or use a mail client.');
    return await run(call, args);
  },
});

/** A method for calendars or contacts. Its code is loaded at first use. */
const withCollections = (load: () => Promise<CollectionMethod>): Method =>
  whileOn(async (call, args) => (await import('../calendar/context.ts')).runMethod(call, args, await load()));

export const webmailMethods: MethodTable = {
  'Preferences/get': whileOn(getPreferences),
  'Preferences/set': whileOn(setPreferences),
  'Person/query': whileOn(queryPeople),
  'Sender/query': whileOn(async (call, args) => (await import('./suggestions.ts')).querySenders(call, args)),
  'Recipient/query': withCollections(async () => (await import('./suggestions.ts')).queryRecipients),
  'Invitation/status': withCollections(async () => (await import('./invitation-status.ts')).invitationStatus),
  'Invitation/apply': withCollections(async () => (await import('./invitation-offer.ts')).applyInvitation),
  'Invitation/propose': withCollections(async () => (await import('./invitation-offer.ts')).proposeForInvitation),
  'Attachment/file': withCollections(async () => (await import('./file-attachment.ts')).fileAttachment),
  'Snooze/prepare': whileOn(async (call, args) => (await import('./snooze.ts')).prepareSnooze(call, args)),
  'Smime/verify': whileOn(async (call, args) => (await import('./smime.ts')).verifySignature(call, args)),
  'CorrespondentKey/query': whileOn(async (call, args) =>
    (await import('./correspondent-keys.ts')).queryKeys(call, args),
  ),
  'CorrespondentKey/get': whileOn(async (call, args) => (await import('./correspondent-keys.ts')).getKeys(call, args)),
  'CorrespondentKey/set': whileOn(async (call, args) => (await import('./correspondent-keys.ts')).setKeys(call, args)),
  'CorrespondentKey/lookup': whileOn(async (call, args) =>
    (await import('./correspondent-keys.ts')).lookUp(call, args),
  ),
  'SenderAddress/query': whileOn(querySenderAddresses),
  'DeletedEmail/query': whileOn(queryDeleted),
  'DeletedEmail/set': whileOn(recoverDeleted),
  'Contact/query': withCollections(async () => (await import('../contacts/read.ts')).queryContacts),
  'Contact/get': withCollections(async () => (await import('../contacts/read.ts')).getContacts),
  'Contact/groups': withCollections(async () => (await import('../contacts/read.ts')).listGroups),
  'Contact/duplicates': withCollections(async () => (await import('../contacts/read.ts')).findDuplicates),
  'Contact/set': withCollections(async () => (await import('../contacts/set.ts')).setContact),
  'FreeBusy/query': withCollections(async () => (await import('../calendar/find-time.ts')).queryFreeBusy),
  'WorkingHours/get': withCollections(async () => (await import('../calendar/working-hours.ts')).getWorkingHours),
  'WorkingHours/set': withCollections(async () => (await import('../calendar/working-hours.ts')).setWorkingHours),
  'Room/query': withCollections(async () => (await import('../calendar/find-time.ts')).queryRooms),
  'Collection/set': withCollections(async () => (await import('../collections/manage.ts')).setCollection),
  'Collection/addBirthdays': withCollections(async () => (await import('../collections/manage.ts')).addBirthdays),
  'Collection/previewRemoval': withCollections(async () => (await import('../collections/manage.ts')).previewRemoval),
  'Collection/remove': withCollections(async () => (await import('../collections/manage.ts')).removeCollection),
  'Collection/share': withCollections(async () => (await import('../collections/manage.ts')).shareCollection),
  'Collection/link': withCollections(async () => (await import('../collections/manage.ts')).linkCollection),
  'Collection/import': withCollections(async () => (await import('../collections/transfer.ts')).importCollection),
  'Collection/export': withCollections(async () => (await import('../collections/transfer.ts')).exportCollection),
  'DeletedItem/query': withCollections(async () => (await import('../collections/deleted.ts')).queryDeletedItems),
  'DeletedItem/recover': withCollections(async () => (await import('../collections/deleted.ts')).recoverDeletedItem),
  'Collection/get': withCollections(async () => (await import('../calendar/collections.ts')).getCollections),
  'Collection/subscribe': withCollections(async () => (await import('../calendar/timed.ts')).subscribe),
  'Collection/refresh': withCollections(async () => (await import('../calendar/timed.ts')).refresh),
  'Reminder/setZone': withCollections(async () => (await import('../calendar/timed.ts')).setZone),
  'Event/query': withCollections(async () => (await import('../calendar/event-query.ts')).queryEvents),
  'Event/search': withCollections(async () => (await import('../calendar/event-query.ts')).searchEvents),
  'Event/get': withCollections(async () => (await import('../calendar/event-query.ts')).getEvent),
  'Event/set': withCollections(async () => (await import('../calendar/event-set.ts')).setEvent),
  ...Object.fromEntries(Object.entries(originMethods).map(([name, { run }]) => [name, whileOn(run)])),
};
