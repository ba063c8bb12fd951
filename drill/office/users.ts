/** What the people and the outside senders do. Each operation keeps the model up to date, and judges what it sees. */
import { ImapRefusal } from '../harness/imap-client.ts';
import { SeededRandom } from '../seeded-random.ts';
import { marks } from './admin.ts';
import { type ImapView, JmapView, sendBySmtp } from './clients.ts';
import { checkContent, checkLeaver, nameOf, readNewMail } from './mailbox-checks.ts';
import { bytesOf, fileWordOf, wordOf } from './mails.ts';
import { type Copy, facts, isCertain, type Mail, recipientsOf, sentSlot, sharedMailbox } from './model.ts';
import { objectBytesMin, remoteDomain } from './stage.ts';
import type { Mailbox, Views, Workplace } from './workplace.ts';

type Protocol = 'IMAP' | 'JMAP';
type Change = { readonly folder: string | null } | { readonly isFlagged: boolean };
type Operation = (user: Mailbox, mailbox: Mailbox, views: Views) => Promise<void>;

/** Every fifth message is large. Chance would make the volume of a quarter vary by half, and the year needs it steady. */
const largeBytesOf = (number: number): number => (number % 5 === 0 ? [1, 6, 3][number % 3]! * objectBytesMin : 0);

/** Returns the value for a message. Each block of messages has all values once, in a seeded order, so the mix of mail stays steady. */
export function dealt<Value>(values: readonly Value[], seed: number, number: number): Value {
  const random = new SeededRandom(seed * 1_000_003 + Math.floor(number / values.length));
  return random.pickSome(values, values.length)[number % values.length]!;
}

export class Users {
  readonly #place: Workplace;
  readonly #random: SeededRandom;
  readonly #operations = new Map<string, Operation>();
  /** Each round has every operation, in a seeded order. */
  #round: string[] = [];

  constructor(place: Workplace) {
    this.#place = place;
    this.#random = new SeededRandom(place.stage.seed + 1);
    const { random } = place;
    const changes: Readonly<Record<string, (copy: Copy) => Change>> = {
      move: ({ folders }) => ({ folder: random.pick(['INBOX', 'Work', 'Trash'].filter((to) => to !== folders[0])) }),
      flag: ({ flagged }) => ({ isFlagged: !flagged[0] }),
      delete: () => ({ folder: null }),
    };
    this.#operations
      .set('submit by SMTP', (user) => this.#sendBySmtp(user))
      .set('submit by JMAP', (user) => this.#sendByJmap(user))
      .set('read', async (_, mailbox, views) => readNewMail(place, mailbox, await views.imap()))
      .set('download', (_, mailbox, views) => this.#download(mailbox, views.jmap()))
      .set('pry', (user, mailbox) => this.#pry(user, mailbox));
    for (const protocol of ['IMAP', 'JMAP'] as const) {
      this.#operations.set(`search by ${protocol}`, (_, mailbox, views) => this.#search(protocol, mailbox, views));
      for (const [verb, changeOf] of Object.entries(changes))
        this.#operations.set(`${verb} by ${protocol}`, (_, mailbox, views) =>
          this.#change(protocol, mailbox, views, changeOf, verb === 'move'),
        );
    }
  }

  /** Runs the next operation, unless everyone is waiting for a node. */
  async step(): Promise<void> {
    const place = this.#place;
    if (this.#round.length === 0) {
      const kinds = [...this.#operations.keys(), 'receive', 'receive', 'receive', 'submit by SMTP', 'read', 'read'];
      this.#round = this.#random.pickSome(kinds, kinds.length);
    }
    const kind = this.#round.pop()!;
    if (kind === 'receive') return void (await place.attempt(kind, () => this.#sendBySmtp(null)));
    const user: Mailbox | undefined = place.random.pick(place.people().filter(({ isBusy }) => !isBusy));
    if (user === undefined) return;
    const shared = place.mailboxes.get(sharedMailbox)!;
    const mayShare =
      !shared.isBusy && !place.model.values(facts.reader(user.name), place.model.nowMs()).includes(false);
    const mailbox = mayShare && place.random.isTrue(0.3) ? shared : user;
    user.isBusy = mailbox.isBusy = true;
    await place.attempt(kind, () =>
      place.withViews(user, mailbox, (views) => this.#operations.get(kind)!(user, mailbox, views)),
    );
    // The next session may be on another node.
    if (place.random.isTrue(0.05)) place.logOut(user);
    user.isBusy = mailbox.isBusy = false;
  }

  #compose(author: Mailbox | null, via: Mail['via']): Mail {
    const { model, mailboxes, stage } = this.#place;
    const number = model.mails.length;
    const random = new SeededRandom(stage.seed * 1_000_003 + number);
    const dealtMark = dealt([...marks, ...Array<null>(6).fill(null)], stage.seed + 1, number);
    const mark = author === null && dealtMark === 'footer' ? null : dealtMark;
    const addressOf = ({ name }: Mailbox): string =>
      random.pick([...model.addresses].filter(([, owner]) => owner === name))[0];
    const others = [...this.#place.people(), mailboxes.get(sharedMailbox)!].filter((each) => each !== author);
    // Each copy is indexed, so the number of copies of the largest messages decides the size of the search index.
    const isLargest = largeBytesOf(number) > objectBytesMin;
    const [hidden, ...named] = random.pickSome(others, isLargest ? 2 : random.between(2, 3)).map(addressOf);
    // Inbound mail is released for each recipient, and the manual promises one copy only for the recipients of one delivery.
    const groups =
      isLargest || (mark === 'quarantine' && author === null)
        ? []
        : random.pickSome([...model.groups.keys()], dealt([0, 0, 0, 1, 2], stage.seed + 2, number));
    const goesOutside = author !== null && dealt([true, true, false, false, false], stage.seed + 3, number);
    const outside = goesOutside ? [`to${number}@${remoteDomain}`] : [];
    const bcc = random.isTrue(0.7) || author === null ? hidden! : `bcc${number}@${remoteDomain}`;
    const mail: Mail = {
      ...{ number, via, mark, author: author?.name ?? null, to: [...named, ...groups, ...outside] },
      from: author?.address ?? `sender${number % 7}@${remoteDomain}`,
      bcc: author !== null && random.isTrue(0.5) ? bcc : null,
      isNews: random.isTrue(0.3),
      hasFile: random.isTrue(0.4),
      fillerBytes: largeBytesOf(number) + random.between(0, 2000),
      sending: { fromMs: model.nowMs(), untilMs: Infinity },
      ...{ arrivedMs: Infinity, state: 'sending', released: new Set() },
    };
    model.mails.push(mail);
    stage.note(`message ${number} by ${via} from ${mail.from} to ${recipientsOf(mail).join(' ')}, marked ${mark}`);
    return mail;
  }

  /** Repeats the same request until it is accepted, as a mail server does. The manual promises one copy. */
  async #send(mail: Mail, once: () => Promise<unknown>): Promise<void> {
    const place = this.#place;
    try {
      await place.retry(`message ${mail.number}`, once);
      mail.state = 'accepted';
      mail.sending.untilMs = place.model.nowMs();
      place.stage.note(`message ${mail.number} is accepted`);
    } catch (error) {
      mail.state = 'unknown';
      place.report('wrong', `Message ${mail.number}`, `was not accepted: ${String(error)}`);
      throw error;
    }
  }

  #sendBySmtp(author: Mailbox | null): Promise<void> {
    const mail = this.#compose(author, author === null ? 'smtp' : 'submission');
    let attempts = 0;
    return this.#send(mail, () =>
      sendBySmtp(this.#place.anyNode(), author, mail, attempts++ === 0 && mail.number % 4 === 0),
    );
  }

  async #sendByJmap(author: Mailbox): Promise<void> {
    const jmap = (): JmapView => new JmapView(this.#place.anyNode(), author.token, author.accountId);
    const identities = (await jmap().call('Identity/get', {})).list!;
    // During a rename, the account can have a new address that the model does not know yet.
    const identityId = identities.find(({ email }) => email === author.address)!.id;
    const mail = this.#compose(author, 'jmap');
    const inFolder = (name: string): object => ({ mailboxIds: { [author.folderIds.get(name)!]: true } });
    let emailId: string;
    try {
      const emails = { m: { blobId: await jmap().upload(bytesOf(mail)), ...inFolder('Drafts') } };
      emailId = (await jmap().call('Email/import', { emails })).created!['m']!.id;
    } catch (error) {
      mail.state = 'draft';
      throw error;
    }
    const submission = { create: { s: { identityId, emailId } }, onSuccessUpdateEmail: { '#s': inFolder('Sent') } };
    await this.#send(mail, () => jmap().call('EmailSubmission/set', submission));
  }

  /** Prefers recent mail. A copy with an unknown state is left alone, because the lost request may still take effect. */
  async #pickCopy(mailbox: Mailbox, views: Views, isWanted: (copy: Copy) => boolean): Promise<Copy | undefined> {
    const { model, random } = this.#place;
    if (random.isTrue(0.3) || model.copiesIn(mailbox.name).size === 0)
      await readNewMail(this.#place, mailbox, await views.imap());
    const copies = model.copiesOf(mailbox.name).filter((copy) => isCertain(copy) && isWanted(copy));
    const recent = copies.filter(({ mail }) => mail.number > model.mails.length - 50);
    return random.pick(recent.length > 0 && random.isTrue(0.5) ? recent : copies);
  }

  async #uidOf(imap: ImapView, copy: Copy): Promise<number> {
    await imap.select(copy.folders[0]!);
    const [uid] = await imap.search(`EMAILID ${copy.emailId}`);
    if (uid !== undefined) return uid;
    this.#place.report('lost', nameOf(copy), `is no longer in ${copy.folders[0]} on ${imap.node}`);
    throw new Error(`${nameOf(copy)} is missing`);
  }

  async #change(
    protocol: Protocol,
    mailbox: Mailbox,
    views: Views,
    changeOf: (copy: Copy) => Change,
    isMove: boolean,
  ): Promise<void> {
    const { model, stage } = this.#place;
    // Sent mail is told apart by its folder.
    const isWanted = ({ slot, folders }: Copy): boolean => folders[0] !== null && (!isMove || slot === mailbox.name);
    const copy = await this.#pickCopy(mailbox, views, isWanted);
    if (copy === undefined) return;
    const change = changeOf(copy);
    const imap = protocol === 'IMAP' ? await views.imap() : null;
    const uid = imap === null ? 0 : await this.#uidOf(imap, copy);
    stage.note(`${nameOf(copy)} gets ${JSON.stringify(change)} by ${protocol}`);
    if ('isFlagged' in change) copy.flagged = [...copy.flagged, change.isFlagged];
    else copy.folders = [...copy.folders, change.folder];
    if (copy.folders.includes(null)) copy.deletedMs = model.nowMs();
    if (imap === null) await views.jmap().call('Email/set', jmapChange(mailbox, copy, change));
    else for (const command of imapChange(imap, uid, change)) await imap.run(command);
    [copy.folders, copy.flagged] = [copy.folders.slice(-1), copy.flagged.slice(-1)];
    if (isMove) copy.moves++;
  }

  /** Looks for a word of a message that the mailbox has, has deleted, or never got. */
  async #search(protocol: Protocol, mailbox: Mailbox, views: Views): Promise<void> {
    const place = this.#place;
    const { model, random } = place;
    const slots = [mailbox.name, sentSlot(mailbox.name)];
    const isForeign = (mail: Mail): boolean => slots.every((slot) => model.foldersFor(mail, slot).length === 0);
    const copy = random.isTrue(0.7) ? await this.#pickCopy(mailbox, views, () => true) : undefined;
    const mail: Mail | undefined = copy?.mail ?? random.pick(model.mails.slice(-50).filter(isForeign));
    if (mail === undefined || model.mayBounceTo(mail, mailbox.name)) return;
    const word = mail.hasFile && random.isTrue(0.5) ? fileWordOf(mail) : wordOf(mail);
    let isFound: boolean;
    let node: string;
    if (protocol === 'IMAP') {
      const imap = await views.imap();
      if (copy?.folders[0] === null) await imap.select(copy.slot === mailbox.name ? 'INBOX' : 'Sent');
      else await imap.select(copy?.folders[0] ?? 'INBOX');
      [isFound, node] = [(await imap.search(`${random.pick(['BODY', 'TEXT'])} ${word}`)).length > 0, imap.node];
    } else {
      const jmap = views.jmap();
      const ids = await jmap.query({ text: word });
      [isFound, node] = [copy === undefined ? ids.length > 0 : ids.includes(copy.emailId), jmap.node];
    }
    const how = `by the ${protocol} search for ${word} on ${node}`;
    if (copy === undefined) {
      if (isFound && isForeign(mail)) place.report('leaked', nameOf({ mail, slot: mailbox.name }), `is found ${how}`);
    } else if (copy.folders[0] === null) {
      if (isFound) place.report('doubled', nameOf(copy), `was deleted, and is found ${how}`);
    } else if (!isFound) place.report('unfindable', nameOf(copy), `is not found ${how}`);
  }

  async #download(mailbox: Mailbox, jmap: JmapView): Promise<void> {
    const { model, random } = this.#place;
    const copy: Copy | undefined = random.pick(
      model.copiesOf(mailbox.name).filter(({ folders }) => !folders.includes(null)),
    );
    if (copy === undefined) return;
    const get = async () => (await jmap.call('Email/get', { ids: [copy.emailId], properties: ['blobId'] })).list![0];
    const email = await get();
    if (email === undefined) return this.#place.report('lost', nameOf(copy), `is unknown to JMAP on ${jmap.node}`);
    const { status, text } = await jmap.download(email.blobId);
    if (status === 200) return checkContent(this.#place, copy, text, jmap.node);
    if (status !== 404) throw new Error(`download on ${jmap.node}: ${status}`);
    // It throws if the admin has ended the share meanwhile.
    await get();
    this.#place.report('lost', nameOf(copy), `has no blob on ${jmap.node}`);
  }

  /** Asks for the mail of another mailbox, in each way that works for one's own. */
  async #pry(user: Mailbox, own: Mailbox): Promise<void> {
    const place = this.#place;
    const { model, random } = place;
    const startMs = model.nowMs();
    const isReader = (): boolean => model.values(facts.reader(user.name), startMs).includes(true);
    const others = [...place.mailboxes.values()].filter((each) => each !== user && each.state !== 'joining');
    const other = random.isTrue(0.3) && own === user ? place.mailboxes.get(sharedMailbox)! : random.pick(others);
    if (other.state === 'left') await checkLeaver(place, other, place.anyNode());
    const node = place.anyNode();
    const asOther = new JmapView(node, user.token, other.accountId);
    const ways: Record<string, boolean> = {
      'Email/query': (await asOther.ask('Email/query', { limit: 1 }))[0]!.ids !== undefined,
      'the JMAP session': (await asOther.accounts()).has(other.address),
    };
    const copy = model.copiesOf(other.name).findLast(({ folders }) => !folders.includes(null));
    if (copy !== undefined) {
      const blobId = `G${copy.emailId}`;
      ways['a blob of that account'] = (await asOther.download(blobId)).status === 200;
      const asSelf = new JmapView(node, user.token, user.accountId);
      ways['a blob id in the own account'] = (await asSelf.download(blobId)).status === 200;
    }
    ways['IMAP SELECT'] = await place.withViews(user, other, async (views) =>
      (await views.imap()).select('INBOX').then(
        () => true,
        (error: unknown) => (error instanceof ImapRefusal ? false : Promise.reject(error as Error)),
      ),
    );
    if (other.name === sharedMailbox && isReader()) return;
    for (const [way, isOpen] of Object.entries(ways))
      if (isOpen) place.report('leaked', `The mailbox ${other.name}`, `is open to ${user.name} by ${way}`);
  }
}

function imapChange(imap: ImapView, uid: number, change: Change): string[] {
  if ('isFlagged' in change) return [`UID STORE ${uid} ${change.isFlagged ? '+' : '-'}FLAGS.SILENT (\\Flagged)`];
  if (change.folder !== null) return [`UID MOVE ${uid} ${imap.path(change.folder)}`];
  return [`UID STORE ${uid} +FLAGS.SILENT (\\Deleted)`, `UID EXPUNGE ${uid}`];
}

function jmapChange({ folderIds }: Mailbox, { emailId }: Copy, change: Change): object {
  if ('isFlagged' in change) return { update: { [emailId]: { 'keywords/$flagged': change.isFlagged || null } } };
  if (change.folder === null) return { destroy: [emailId] };
  return { update: { [emailId]: { mailboxIds: { [folderIds.get(change.folder)!]: true } } } };
}
