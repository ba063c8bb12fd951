/**
 * The notifications of one session after NOTIFY SET (RFC 5465).
 *
 *     mirror of the selected folder ──────────────┐
 *     folder-watch (all folders) ─> folder-events ┴─> isDue ─> the session calls `push` between commands and during IDLE
 *
 * Nothing is written in the background, so a notification never lands inside another response or renumbers a command's messages.
 */
import { OperationError } from '../../../../runtime/base/errors.ts';
import { type Uid, updatesTopicOf } from '../../../user-data/mailbox/protocol.ts';
import { leaveCutOff } from '../cut-off.ts';
import { type Dialogue, Refusal, type Selection } from '../dialogue.ts';
import { isSelected } from '../mailbox-filters.ts';
import { tellMessages } from '../message-answers.ts';
import type { SelectedFolder } from '../mirror/selected-folder.ts';
import { confirmRightsOrLeave } from '../sharing/selection-rights.ts';
import { rangesOf } from '../syntax/sequence-set.ts';
import { highestModSeqCode } from '../update-lines.ts';
import { FolderEvents } from './folder-events.ts';
import { emptyState, FolderWatch } from './folder-watch.ts';
import type { NotifyRequest } from './request.ts';

/** A client that leaves notifications unread for this long loses them (RFC 5465 §5.8). */
const stallMsMax = 10_000;
/** New messages that are fetched between two checks for an overflow. */
const batchMessages = 32;

export class Notifier {
  readonly #dialogue: Dialogue;
  readonly #request: NotifyRequest;
  readonly #watch: FolderWatch;
  readonly #events = new Map<string, FolderEvents>();
  readonly #changedMailboxes = new Set<string>();
  readonly #ownUids = new Set<Uid>();
  #selected: SelectedFolder | null = null;
  #selectionEnds: (() => void)[] = [];
  #hasSelectedChanged = false;
  #isPushing = false;
  #hasOverflowed = false;

  constructor(dialogue: Dialogue, request: NotifyRequest) {
    this.#dialogue = dialogue;
    this.#request = request;
    this.#watch = new FolderWatch(dialogue, request, (mailboxId) => {
      this.#changedMailboxes.add(mailboxId);
      dialogue.wake();
    });
  }

  get isDue(): boolean {
    return this.#hasSelectedChanged || this.#changedMailboxes.size > 0;
  }

  /** Sends the responses to NOTIFY SET. Call `stop` if it fails. @throws {OperationError} */
  async start(): Promise<void> {
    if (this.#request.others.length > 0) await this.#watch.start();
    const lines = [...this.#changedMailboxes].flatMap((id) => this.#eventsOf(id).initialLines(this.#watch.stateOf(id)));
    this.#changedMailboxes.clear();
    await this.#send(lines);
  }

  stop(): void {
    this.follow(null);
    this.#watch.stop();
  }

  /** Moves the events of the selected folder to another one. */
  follow(selection: Selection | null): void {
    for (const end of this.#selectionEnds.splice(0)) end();
    const left = this.#selected;
    if (left !== null && this.#events.has(left.mailboxId)) {
      this.#eventsOf(left.mailboxId).deselect(left);
      this.#changedMailboxes.add(left.mailboxId);
    }
    this.#selected = selection?.folder ?? null;
    this.#ownUids.clear();
    if (selection === null || this.#request.selected === null) return;
    const { folder, rightsReadMs } = selection;
    this.#selectionEnds = [
      folder.onUpdate(
        () => this.checkSelected(),
        () => leaveCutOff(this.#dialogue),
      ),
    ];
    this.checkSelected();
    // A change of rights changes no message, so the mirror does not report it.
    if (rightsReadMs !== null)
      this.#selectionEnds.push(
        this.#dialogue.edge.core.subscribe(updatesTopicOf(folder.mailboxId), () => this.checkSelected()),
      );
  }

  /** Makes the next `push` include the selected folder. */
  checkSelected(): void {
    this.#hasSelectedChanged = true;
    this.#dialogue.wake();
  }

  /** RFC 5465 §5.2: the client is not sent the attributes of messages that it has added itself. */
  noteOwnMessages(folder: Pick<SelectedFolder, 'mailboxId' | 'folderId'>, uids: readonly Uid[]): void {
    if (isSelected(this.#dialogue, folder)) for (const uid of uids) this.#ownUids.add(uid);
  }

  /** Records how long the session has waited for the client to read. */
  noteStall(stallMs: number): void {
    if (this.#isPushing && stallMs >= stallMsMax) this.#hasOverflowed = true;
  }

  /** @throws {SessionOver} */
  async push(isIdling: boolean): Promise<void> {
    this.#isPushing = true;
    if (this.#hasSelectedChanged) await this.#pushSelected(isIdling);
    // A copy, because a busy mailbox would otherwise keep the session from its next command.
    for (const mailboxId of [...this.#changedMailboxes]) {
      this.#changedMailboxes.delete(mailboxId);
      const state = this.#watch.stateOf(mailboxId);
      await this.#send(this.#eventsOf(mailboxId).linesFor(state));
      if (state === emptyState) this.#events.delete(mailboxId);
    }
    this.#isPushing = false;
    if (!this.#hasOverflowed) return;
    this.#dialogue.notifier = null;
    this.#dialogue.untagged(
      'OK [NOTIFICATIONOVERFLOW] Notifications were not read; resynchronize and send NOTIFY again',
    );
  }

  /** Sends the requested attributes of the messages from `firstUid` on, after their EXISTS. It never sets \Seen. */
  async sendNewMessages(selection: Selection, firstUid: Uid): Promise<void> {
    const { folder } = selection;
    const items = this.#request.selected?.items ?? [];
    const numbers: number[] = [];
    for (let number = folder.messages; number > 0 && folder.uidAt(number) >= firstUid; number--) {
      if (!this.#ownUids.delete(folder.uidAt(number)) && items.length > 0) numbers.push(number);
    }
    while (numbers.length > 0 && !this.#hasOverflowed) {
      try {
        await tellMessages(this.#dialogue, selection, rangesOf(numbers.splice(-batchMessages).reverse()), items);
      } catch (error) {
        if (!(error instanceof OperationError || error instanceof Refusal)) throw error;
        return this.#dialogue.untagged('NO [UNAVAILABLE] Could not read all new messages; use FETCH');
      }
    }
  }

  async #pushSelected(isIdling: boolean): Promise<void> {
    const dialogue = this.#dialogue;
    const [{ selection }, { selected }] = [dialogue, this.#request];
    this.#hasSelectedChanged = false;
    if (selection === null || selected === null) return;
    await dialogue.rest();
    await confirmRightsOrLeave(dialogue);
    await dialogue.sendUpdates({
      mayExpunge: isIdling || selected.filter.kind === 'selected',
      mustAdd: true,
      withholdsFlags: !selected.events.has('FlagChange'),
      withUid: true,
    });
    // RFC 7162 §6: the client must not resume from a MODSEQ beyond a withheld change.
    if (dialogue.enabled.has('CONDSTORE') && selection.folder.hasUnreportedChanges)
      dialogue.untagged(`OK ${highestModSeqCode(selection)} Highest mod-sequence`);
  }

  async #send(lines: readonly string[]): Promise<void> {
    for (const line of lines) {
      if (this.#hasOverflowed) return;
      this.#dialogue.untagged(line);
      await this.#dialogue.rest();
    }
  }

  #eventsOf(mailboxId: string): FolderEvents {
    const events = this.#events.get(mailboxId) ?? new FolderEvents(this.#dialogue, this.#request, mailboxId);
    this.#events.set(mailboxId, events);
    return events;
  }
}
