/** Address completion, from the recipients of the mail in Sent and from the people of the user's domain. */
import { jmap, ref } from '../data/jmap.ts';
import { store } from '../data/store.ts';
import type { Address } from '../data/objects.ts';
import { matching, ranked, type SentMessage } from './ranking.ts';

const suggestionsMax = 8;
/** The newest messages of Sent are read once in each page, in this many pages, and a few after each change. */
const sent = { pages: 4, perPage: 500, perChange: 25 };
const waitMsMax = 5_000;

const messages = new Map<string, SentMessage>();
const colleagues = new Map<string, Promise<Address[]>>();
let contacts: readonly Address[] | undefined;
let firstPage: Promise<boolean> | undefined;
let isRead = false;
let isReading = false;
let readTotal: number | undefined;

const storageKey = (): string => `ringpost-contacts-${store.ownId}`;

function stored(): Address[] {
  try {
    const list: Address[] = JSON.parse(localStorage.getItem(storageKey()) ?? '[]');
    return list.filter(({ email }) => typeof email === 'string');
  } catch {
    return [];
  }
}

/** Returns true if the page was full. */
async function readPage(inMailbox: string, position: number, limit: number): Promise<boolean> {
  const accountId = store.ownId;
  const [{ ids }, { list }] = await jmap([
    ['Email/query', { accountId, filter: { inMailbox }, position, limit }],
    ['Email/get', { accountId, '#ids': ref(0, 'Email/query', '/ids'), properties: ['to', 'cc', 'bcc', 'receivedAt'] }],
  ]);
  for (const { id, ...message } of list) messages.set(id, message);
  return ids.length === limit;
}

/** Reads Sent if its count has changed. After a failure, the next composer tries again. */
async function follow(): Promise<void> {
  const folder = store.folderWithRole(store.ownId, 'sent');
  if (isReading || folder === undefined || folder.totalEmails === readTotal) return;
  const added = folder.totalEmails - (readTotal ?? 0);
  [isReading, readTotal] = [true, folder.totalEmails];
  try {
    if (isRead && added > 0 && added <= sent.perChange) await readPage(folder.id, 0, sent.perChange);
    else await readAll(folder.id);
    contacts = ranked([...messages.values()]);
    localStorage.setItem(storageKey(), JSON.stringify(contacts));
  } catch {
    // Completion works with what is known, also without storage.
  }
  isReading = false;
  await follow();
}

async function readAll(folderId: string): Promise<void> {
  isRead = false;
  messages.clear();
  for (let page = 0; page < sent.pages; page++) {
    const read = readPage(folderId, page * sent.perPage, sent.perPage).then((isFull) => {
      if (contacts?.length === 0) contacts = ranked([...messages.values()]);
      return isFull;
    });
    firstPage ??= read.catch(() => false);
    if (!(await read)) break;
  }
  isRead = true;
}

/** Call it when a composer opens. From then on, the suggestions follow the mail that any client sends. */
export function warmContacts(): void {
  colleagues.clear();
  if (contacts === undefined) store.subscribe(() => void follow());
  contacts ??= stored();
  if (!isRead) readTotal = undefined;
  void follow();
}

function colleaguesFor(text: string): Promise<Address[]> {
  const found =
    colleagues.get(text) ??
    jmap([['Person/query', { accountId: store.ownId, text }]], { retries: 0 }).then(
      ([{ list }]) => list as Address[],
      () => (colleagues.delete(text), []),
    );
  colleagues.set(text, found);
  return found;
}

const within = <Value>(work: Promise<Value> | undefined): Promise<Value | undefined> =>
  Promise.race([work, new Promise<undefined>((resolve) => setTimeout(resolve, waitMsMax))]);

/** Never rejects. @param onKnown receives the start of the result before the server has answered */
export async function suggestAddresses(text: string, onKnown?: (first: Address[]) => void): Promise<Address[]> {
  const typed = text.trim().toLowerCase();
  if (typed === '' || typed.length > 100) return [];
  if (contacts === undefined) warmContacts();
  if (contacts!.length === 0) await within(firstPage);
  const [personal, byDomain] = matching(contacts!, typed);
  if (personal.length > 0) onKnown?.(personal.slice(0, suggestionsMax));
  const people = personal.length >= suggestionsMax ? [] : ((await within(colleaguesFor(typed))) ?? []);
  const all = new Map<string, Address>();
  for (const { name, email } of [...personal, ...people, ...byDomain]) {
    const known = all.get(email.toLowerCase());
    all.set(email.toLowerCase(), { name: known?.name ?? name, email: known?.email ?? email });
  }
  return [...all.values()].slice(0, suggestionsMax);
}
