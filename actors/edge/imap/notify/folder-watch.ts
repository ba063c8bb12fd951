/**
 * Keeps the latest list of the folders that a session can see, for each mailbox.
 *
 * A change of a mailbox causes one read of its folders, together with the user's rights. It reads no message. Mailboxes are read
 * independently and in the background, so one that is unavailable delays neither the others nor the session's commands.
 * The session ends if the user's own mailbox is unreachable.
 */
import { OperationError } from '../../../../runtime/base/errors.ts';
import { afterInHand } from '../../../../runtime/base/work-in-hand.ts';
import {
  allRights,
  mailboxes,
  type MetadataVersions,
  nullIfUnsupported,
  type ShareLink,
  updatesTopicOf,
} from '../../../user-data/mailbox/protocol.ts';
import { leaveCutOff } from '../cut-off.ts';
import { type Dialogue, requireAccount } from '../dialogue.ts';
import { foldName, ownMailboxId } from '../folder-names.ts';
import { reachesSharedFolders } from '../mailbox-filters.ts';
import { foldersBehind, type Listing, ownListing } from '../sharing/listed-folders.ts';
import type { NotifyRequest } from './request.ts';

export interface MailboxState extends Listing {
  /** Null if the client wants no such events. */
  readonly metadata: MetadataVersions | null;
}

export const emptyState: MailboxState = { folders: [], subscriptions: [], metadata: null };

/** The pause between two reads grows with their cost. */
const pauseMsMin = 100;
const pauseMsPerFolder = 1;
const retryMs = 1_000;

interface WatchedMailbox {
  readonly mailboxId: string;
  /** Null for the user's own mailbox. */
  link: ShareLink | null;
  state: MailboxState;
  /** A read or the pause after it is in progress. */
  isBusy: boolean;
  isStale: boolean;
  cancelPause?: () => void;
  readonly unsubscribe: () => void;
}

export class FolderWatch {
  readonly #dialogue: Dialogue;
  readonly #changed: (mailboxId: string) => void;
  readonly #wantsShared: boolean;
  readonly #wantsMetadata: boolean;
  readonly #watched = new Map<string, WatchedMailbox>();
  #isStarted = false;

  constructor(dialogue: Dialogue, { others }: NotifyRequest, changed: (mailboxId: string) => void) {
    this.#dialogue = dialogue;
    this.#changed = changed;
    this.#wantsShared = reachesSharedFolders(others.map(({ filter }) => filter));
    this.#wantsMetadata = others.some(
      ({ events }) => events.has('MailboxMetadataChange') || events.has('ServerMetadataChange'),
    );
  }

  /** Reads every mailbox once. @throws {OperationError} */
  async start(): Promise<void> {
    await this.#read(this.#add(ownMailboxId(this.#dialogue), null));
    await Promise.all([...this.#watched.values()].filter(({ link }) => link !== null).map((each) => this.#read(each)));
    this.#isStarted = true;
    for (const each of this.#watched.values()) this.#pause(each, pauseMsMin);
  }

  stateOf(mailboxId: string): MailboxState {
    return this.#watched.get(mailboxId)?.state ?? emptyState;
  }

  stop(): void {
    for (const each of this.#watched.values()) this.#remove(each);
  }

  #add(mailboxId: string, link: ShareLink | null): WatchedMailbox {
    const unsubscribe = this.#dialogue.edge.core.subscribe(updatesTopicOf(mailboxId), (isReachable) => {
      if (isReachable !== false) void this.#refresh(watched);
      else if (link === null) leaveCutOff(this.#dialogue);
    });
    const watched: WatchedMailbox = {
      mailboxId,
      link,
      state: emptyState,
      isBusy: !this.#isStarted,
      isStale: false,
      unsubscribe,
    };
    this.#watched.set(mailboxId, watched);
    if (this.#isStarted) void this.#refresh(watched);
    return watched;
  }

  #remove(watched: WatchedMailbox): void {
    watched.unsubscribe();
    watched.cancelPause?.();
    this.#watched.delete(watched.mailboxId);
  }

  #isWatched(watched: WatchedMailbox): boolean {
    return this.#watched.get(watched.mailboxId) === watched;
  }

  async #refresh(watched: WatchedMailbox): Promise<void> {
    watched.isStale = watched.isBusy;
    if (watched.isBusy) return;
    watched.isBusy = true;
    try {
      await this.#read(watched);
      this.#pause(watched, pauseMsMin + pauseMsPerFolder * watched.state.folders.length);
    } catch (error) {
      if (!(error instanceof OperationError)) throw error;
      // The change is not announced again after a failover.
      watched.isStale = true;
      this.#pause(watched, retryMs, true);
    }
  }

  #pause(watched: WatchedMailbox, delayMs: number, isRetry = false): void {
    if (!this.#isWatched(watched)) return;
    const { clock } = this.#dialogue.edge;
    const resume = (): void => {
      watched.isBusy = false;
      if (watched.isStale) void this.#refresh(watched);
    };
    watched.cancelPause = isRetry ? clock.after(delayMs, resume) : afterInHand(clock, 'IMAP updates', delayMs, resume);
  }

  async #read(watched: WatchedMailbox): Promise<void> {
    // The rights are read last, so that they cover the annotations too.
    const metadata = this.#wantsMetadata ? await this.#readMetadata(watched) : null;
    const listing = await (watched.link === null ? this.#readOwn(watched) : this.#readShared(watched.link));
    if (!this.#isWatched(watched)) return;
    watched.state = { ...listing, metadata };
    this.#changed(watched.mailboxId);
  }

  async #readMetadata({ mailboxId, state: { metadata } }: WatchedMailbox): Promise<MetadataVersions | null> {
    const { edge, options } = this.#dialogue;
    const { accountId } = requireAccount(this.#dialogue).facts;
    const query = { kind: 'metadataVersions', accountId, knownVersion: metadata?.version ?? null } as const;
    return (await edge.core.query(mailboxes.ref(mailboxId), query, options).catch(nullIfUnsupported)) ?? metadata;
  }

  async #readOwn(watched: WatchedMailbox): Promise<Listing> {
    const { folders, subscriptions, shares } = await ownListing(this.#dialogue);
    if (this.#wantsShared && this.#isWatched(watched)) this.#followLinks(shares);
    const own = { mailboxId: watched.mailboxId, rights: allRights };
    return { folders: folders.map((folder) => ({ name: folder.name, folder: { ...folder, ...own } })), subscriptions };
  }

  async #readShared(link: ShareLink): Promise<Listing> {
    const taken = new Set(this.stateOf(ownMailboxId(this.#dialogue)).folders.map(({ name }) => foldName(name)));
    const folders = await foldersBehind(this.#dialogue, link, taken);
    return { folders, subscriptions: folders.filter(({ isSubscribed }) => isSubscribed).map(({ name }) => name) };
  }

  #followLinks(links: readonly ShareLink[]): void {
    const linked = new Set(links.map(({ mailboxId }) => mailboxId));
    for (const watched of this.#watched.values()) {
      if (watched.link === null || linked.has(watched.mailboxId)) continue;
      this.#remove(watched);
      this.#changed(watched.mailboxId);
    }
    for (const link of links) {
      const watched = this.#watched.get(link.mailboxId) ?? this.#add(link.mailboxId, link);
      if (watched.link === null) continue;
      const isResubscribed = watched.link.unsubscribed.join() !== link.unsubscribed.join();
      watched.link = link;
      if (isResubscribed) void this.#refresh(watched);
    }
  }
}
