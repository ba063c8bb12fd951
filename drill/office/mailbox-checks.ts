/**
 * Compares one mailbox with the model.
 *
 * A check lists every folder and searches it for each topic, so it covers all mail with few requests. The content of a message is
 * compared when it is first seen, and later in a sample.
 */
import { ImapView, JmapView, type Listed, withSmtp } from './clients.ts';
import { damageOf, fileWordOf, footerText, headerIn, numberIn, topicOf, topics, wordOf } from './mails.ts';
import {
  archiveMailbox,
  type Copy,
  facts,
  type Mail,
  mailboxOf,
  quarantined,
  recipientsOf,
  redirectMailbox,
  sentSlot,
} from './model.ts';
import { domain, type StageNode } from './stage.ts';
import type { Mailbox, Views, Workplace } from './workplace.ts';

/** Of each mailbox, at each check. */
const rereadCopies = 20;
const searchedWords = 3;

export const nameOf = ({ mail, slot }: Pick<Copy, 'mail' | 'slot'>): string => `Message ${mail.number} of ${slot}`;

const slotOf = (mailbox: string, folder: string): string =>
  folder === 'Sent' || folder === 'Drafts' ? sentSlot(mailbox) : mailbox;

export function checkBcc(place: Workplace, copy: Pick<Copy, 'mail' | 'slot'>, header: string): void {
  const { mail, slot } = copy;
  if (mail.bcc === null) return;
  // The trace fields of a copy name its own recipient, and those of a redirect the first one.
  const mayName =
    slot === place.model.targetOf(mail, mail.bcc) || (mail.mark === 'redirect' && slot === redirectMailbox);
  if (/^bcc:/im.test(header) || (!mayName && header.includes(mail.bcc)))
    place.report('leaked', nameOf(copy), `names the Bcc recipient ${mail.bcc}`);
}

export function checkContent(place: Workplace, copy: Copy, stored: string, node: string): void {
  const { mail, slot } = copy;
  const damage = damageOf(mail, stored, slot === archiveMailbox ? 'report' : 'message');
  if (damage !== null) place.report('lost', nameOf(copy), `${damage} on ${node}`);
  const isReceived = slot === mailboxOf(slot) && slot !== archiveMailbox;
  if (isReceived) checkBcc(place, copy, headerIn(stored));
  const { fromMs, untilMs } = mail.sending;
  const footers =
    isReceived && mail.mark === 'footer' ? place.model.values(facts.rule('footer'), fromMs, untilMs) : [false];
  if (damage === null && !footers.includes(stored.includes(footerText)))
    place.report('wrong', nameOf(copy), footers[0] ? 'lacks the footer' : 'has a footer');
}

/** Judges a message that is seen in a slot for the first time, and enters it in the model. */
export function admit(place: Workplace, mail: Mail, slot: string, folder: string, emailId: string): Copy {
  const copy: Copy = { mail, slot, emailId, folders: [folder], flagged: [false], deletedMs: null, moves: 0 };
  const allowed = place.model.foldersFor(mail, slot).filter((each) => each !== quarantined);
  if (allowed.length === 0) place.report('leaked', nameOf(copy), `is in ${folder}, but is not meant for it`);
  else if (!allowed.includes(folder))
    place.report('wrong', nameOf(copy), `is in ${folder}, not in ${allowed.join(' or ')}`);
  place.model.copiesIn(slot).set(mail.number, copy);
  return copy;
}

/** Returns the copy that the model has for a message in the selected folder. A new one is read. */
async function recognise(place: Workplace, { name }: Mailbox, imap: ImapView, listed: Listed): Promise<Copy | null> {
  const { folder, uid, emailId, number, line } = listed;
  const mail = place.model.mails[number ?? -1];
  if (mail === undefined) {
    // Every address of the drill exists. Other messages of the server are notices.
    if (!/undeliver/i.test(line)) return null;

    const bounced = place.model.mails[numberIn(await imap.read(uid)) ?? -1];
    if (bounced === undefined || !place.model.mayBounceTo(bounced, name))
      place.report('wrong', `The mailbox ${name}`, `has a bounce: ${line.slice(0, 300)}`);
    return null;
  }
  const slot = slotOf(name, folder);
  const known = place.model.copiesIn(slot).get(mail.number);
  if (known === undefined) {
    const stored = await imap.read(uid);
    const copy = admit(place, mail, slot, folder, emailId);
    checkContent(place, copy, stored, imap.node);
    return copy;
  }
  if (known.emailId === '') {
    checkContent(place, known, await imap.read(uid), imap.node);
    known.emailId = emailId;
  }
  if (known.emailId === emailId) return known;
  place.report('doubled', nameOf(known), `came again, as UID ${uid} in ${folder} on ${imap.node}`);
  return null;
}

export async function readNewMail(place: Workplace, mailbox: Mailbox, imap: ImapView): Promise<void> {
  for (const folder of ['INBOX', 'News', 'Sent']) {
    await imap.select(folder);
    for (const listed of await imap.list(mailbox.nextUids.get(folder))) {
      await recognise(place, mailbox, imap, listed);
      mailbox.nextUids.set(folder, listed.uid + 1);
    }
  }
}

/** Compares all that a mailbox has with the model, and decides the unknown states by it. */
function reconcile(place: Workplace, name: string, found: readonly (readonly [Copy, string, boolean])[]): void {
  const places = Map.groupBy(found, ([copy]) => copy);
  for (const copy of place.model.copiesOf(name)) {
    const [first, second] = places.get(copy) ?? [];
    const [, folder = null, isFlagged = copy.flagged[0]!] = first ?? [];
    const expected = copy.folders.map((each) => each ?? 'no folder').join(' or ');
    if (second !== undefined) place.report('doubled', nameOf(copy), `is in ${folder} and in ${second[1]}`);
    else if (!copy.folders.includes(folder)) {
      const kind = folder === null ? 'lost' : copy.folders[0] === null ? 'doubled' : 'wrong';
      place.report(kind, nameOf(copy), `is in ${folder ?? 'no folder'}, but belongs in ${expected}`);
    } else if (!copy.flagged.includes(isFlagged))
      place.report('wrong', nameOf(copy), isFlagged ? 'is flagged' : 'has lost its flag');
    [copy.folders, copy.flagged] = [[folder], [isFlagged]];
    if (folder !== null) copy.deletedMs = null;
  }
}

interface Search {
  readonly imap: string;
  readonly jmap: object;
  readonly matches: (copy: Copy) => boolean;
}

function searchesFor(place: Workplace, name: string): Search[] {
  const byText = (word: string, matches: (mail: Mail) => boolean): Search => ({
    imap: `BODY ${word}`,
    jmap: { text: word },
    matches: ({ mail }) => matches(mail),
  });
  const own = place.model.copiesOf(name).map(({ mail }) => mail);
  const sample = [...place.random.pickSome(own, searchedWords), ...place.random.pickSome(place.model.mails, 1)];
  return [
    ...topics.map((topic) => byText(topic, (mail) => topicOf(mail) === topic)),
    byText('zqfile', ({ hasFile }) => hasFile),
    ...sample.map((one) => byText(one.hasFile ? fileWordOf(one) : wordOf(one), (mail) => mail === one)),
    { imap: 'FLAGGED', jmap: { hasKeyword: '$flagged' }, matches: ({ flagged }) => flagged[0]! },
  ];
}

/** @param listed the copy for each id of the listing, or null if the model has none */
function compareHits<Id>(
  place: Workplace,
  how: string,
  hits: readonly Id[],
  listed: ReadonlyMap<Id, Copy | null>,
  matches: Search['matches'],
): void {
  const found = new Set(hits);
  if (found.size < hits.length) place.report('doubled', `The result of ${how}`, 'has a message twice');
  for (const id of hits)
    if (!listed.has(id)) place.report('leaked', `The result of ${how}`, `has ${String(id)}, which is in no folder`);
  for (const [id, copy] of listed) {
    if (copy === null || matches(copy) === found.has(id)) continue;
    if (found.has(id)) place.report('wrong', nameOf(copy), `is found by ${how}`);
    else place.report('unfindable', nameOf(copy), `is not found by ${how}`);
  }
}

/** @param isThorough also searches the mailbox, and reads a sample of its known messages again */
export async function checkFolders(
  place: Workplace,
  mailbox: Mailbox,
  views: Views,
  isThorough: boolean,
): Promise<void> {
  const { name } = mailbox;
  const imap = await views.imap();
  const rows: (Listed & { readonly copy: Copy | null })[] = [];
  for (const folder of await imap.folders()) {
    await imap.select(folder);
    for (const listed of await imap.list()) {
      const copy = await recognise(place, mailbox, imap, listed);
      // The user finishes a deletion that a fault has interrupted.
      if (listed.isMarkedDeleted && copy?.folders.length === 2 && copy.folders[1] === null)
        await imap.run(`UID EXPUNGE ${listed.uid}`);
      else rows.push({ ...listed, copy });
    }
  }
  reconcile(
    place,
    name,
    rows.flatMap(({ copy, folder, isFlagged }) => (copy === null ? [] : [[copy, folder, isFlagged] as const])),
  );
  if (!isThorough) return;

  const searches = searchesFor(place, name);
  const reread = new Set(place.random.pickSome(rows, rereadCopies));
  const jmap = views.jmap();
  const byId = new Map(rows.map(({ emailId, copy }) => [emailId, copy]));
  const compareQuery = async (filter: object, matches: Search['matches']): Promise<void> => {
    const how = `Email/query ${JSON.stringify(filter)} of ${name} on ${jmap.node}`;
    compareHits(place, how, await jmap.query(filter), byId, matches);
  };
  for (const [folder, inFolder] of Map.groupBy(rows, (row) => row.folder)) {
    await imap.select(folder);
    const byUid = new Map(inFolder.map(({ uid, copy }) => [uid, copy]));
    for (const { imap: keys, matches } of searches)
      compareHits(
        place,
        `SEARCH ${keys} in ${folder} of ${name} on ${imap.node}`,
        await imap.search(keys),
        byUid,
        matches,
      );
    for (const row of inFolder)
      if (row.copy !== null && reread.has(row)) checkContent(place, row.copy, await imap.read(row.uid), imap.node);
    await compareQuery({ inMailbox: mailbox.folderIds.get(folder) }, ({ folders }) => folders[0] === folder);
  }
  for (const { jmap: filter, matches } of searches) await compareQuery(filter, matches);
}

interface Hit {
  readonly id: string;
  readonly state: 'live' | 'deleted' | 'preserved' | 'quarantined';
  readonly folder: string;
  readonly flags: readonly string[];
  readonly subject: string;
  readonly custodian: string;
  readonly isAccountRemoved: boolean;
}

/** Returns the drill's messages in the eDiscovery search of one mailbox. */
export async function discover(
  place: Workplace,
  { address }: Mailbox,
  matching: string | null = null,
): Promise<(Hit & { readonly mail: Mail })[]> {
  const hits = new Map<string, Hit & { readonly mail: Mail }>();
  let cursor: string | null = null;
  do {
    const request = { addresses: [address], matching, cursor, limit: 500 };
    const page: { messages: Hit[]; next: string | null } = await place.admin('ediscovery-search', request);
    for (const hit of page.messages) {
      // The search also covers the earlier owners of the address, and names them.
      if (hit.state !== 'quarantined' && (hit.custodian !== address || hit.isAccountRemoved)) continue;

      const mail = place.model.mails[numberIn(hit.subject) ?? -1];
      if (mail !== undefined) hits.set(hit.id, { ...hit, mail });
    }
    cursor = page.next;
  } while (cursor !== null);
  return [...hits.values()];
}

/** A leaver cannot log in, so the admin lists the mailbox. */
export async function readLeaver(place: Workplace, mailbox: Mailbox): Promise<void> {
  const live = (await discover(place, mailbox)).filter(({ state }) => state === 'live');
  const found = live.map(({ mail, folder, flags }) => {
    const slot = slotOf(mailbox.name, folder);
    const copy = place.model.copiesIn(slot).get(mail.number) ?? admit(place, mail, slot, folder, '');
    return [copy, folder, flags.includes('\\Flagged')] as const;
  });
  reconcile(place, mailbox.name, found);
}

export async function checkLeaver(
  place: Workplace,
  leaver: Mailbox,
  node: StageNode,
  isTokenOnly = false,
): Promise<void> {
  const { name, address, password, token } = leaver;
  const logIn = async (secret: string): Promise<void> => (await ImapView.open(node, address, secret)).client.close();
  const ways: Readonly<Record<string, () => Promise<unknown>>> = {
    ...(!isTokenOnly && { 'IMAP with the password': () => logIn(password) }),
    'IMAP with a token': () => logIn(token),
    JMAP: () => new JmapView(node, token, '').accounts(),
    submission: () => withSmtp(node, leaver, () => Promise.resolve()),
  };
  // A failed login is answered slowly and counts towards a lock-out, so one way is tried at a time.
  const [way, act] = place.random.pick(Object.entries(ways));
  await act().then(
    () => place.report('leaked', `The leaver ${name}`, `logs in by ${way} on ${node.id}`),
    () => undefined,
  );
}

/** All that the mailbox has deleted, sent or been sent since its hold began must be in the eDiscovery search, and nothing of others. */
export async function checkHold(place: Workplace, mailbox: Mailbox): Promise<void> {
  const { model } = place;
  const { name, address } = mailbox;
  const isHeldSince = (ms: number): boolean => !model.values(facts.hold(name), ms).includes(false);
  // Otherwise `mailbox.keepDeleted` would do the work of the hold.
  await place.admin('mailbox-purge-deleted', { address, after: null });
  const deleted = model.copiesOf(name).filter(({ deletedMs }) => deletedMs !== null && isHeldSince(deletedMs));
  // A hold also keeps mail for the account that a rule has redirected or quarantined.
  const isParty = (mail: Mail): boolean =>
    mail.author === name || recipientsOf(mail).some((recipient) => model.targetOf(mail, recipient) === name);
  const exchanged = model.mails.filter(
    (mail) => isParty(mail) && mail.state === 'accepted' && isHeldSince(mail.sending.fromMs),
  );
  const preserved = [...deleted.map(({ mail }) => mail), ...exchanged];
  const found = new Set((await discover(place, mailbox)).map(({ mail }) => mail));
  for (const mail of preserved)
    if (!found.has(mail)) place.report('lost', nameOf({ mail, slot: name }), 'is not preserved by its hold');
  for (const mail of found) {
    if (isParty(mail) || model.copiesIn(name).has(mail.number)) continue;
    // The first person is the postmaster, whose mailbox keeps what a rule has redirected from a group, for an admin to recover.
    const isToGroup = mail.to.some((each) => model.groups.has(each) && each.endsWith(`@${domain}`));
    if (mailbox === place.people()[0] && mail.mark === 'redirect' && isToGroup) continue;
    if (model.foldersFor(mail, name).length === 0)
      place.report('leaked', nameOf({ mail, slot: name }), 'is in its eDiscovery search, but was not meant for it');
  }
  for (const mail of place.random.pickSome(preserved, 1))
    if (found.has(mail) && !(await discover(place, mailbox, wordOf(mail))).some((hit) => hit.mail === mail))
      place.report('unfindable', nameOf({ mail, slot: name }), `is not found by eDiscovery of ${wordOf(mail)}`);
}
