/**
 * One mailbox on three simulated nodes, and then on a node that is restored from an older backup. Changes, indexers and searches
 * overlap. One engine and one mirror keep their caches through all of it.
 */
import assert from 'node:assert/strict';
import { type MailboxCommand, mailboxes } from '../../../actors/user-data/mailbox/protocol.ts';
import { decodeBlock, entriesOf } from '../../../actors/user-data/mirror/folder-block.ts';
import { MailboxMirror } from '../../../actors/user-data/mirror/mailbox-mirror.ts';
import { type Cursor, SearchEngine, viewOf } from '../../../actors/user-data/search/engine/engine.ts';
import { indexMailbox, type IndexOptions } from '../../../actors/user-data/search/indexer/index-mailbox.ts';
import type { IndexerCore } from '../../../actors/user-data/search/indexer/index-rows.ts';
import { decodeText } from '../../../actors/user-data/search/message-text.ts';
import { Dice } from '../../../library/simulator/random.ts';
import { OperationError, tryLater } from '../../../runtime/base/errors.ts';
import { FakeClock } from '../../support/fake-clock.ts';
import { appendCommand, plainSegment } from '../../support/indexed-mail.ts';
import { MailboxWorld } from '../mailbox-world.ts';
import {
  drawCondition,
  drawCriteria,
  drawSample,
  drawSeconds,
  flagNames,
  matches,
  type Sample,
  type Scanned,
  sortedBy,
} from './plain-scan.ts';

const mailboxId = 'searched';
const ref = mailboxes.ref(mailboxId);
const scope = { mailboxId, user: 'ann' };
const keepMs = 86_400_000;

export class SearchRun {
  /** The situations that this seed has reached. */
  readonly seen = new Set<string>();
  readonly #dice: Dice;
  readonly #samples = new Map<string, Sample>();
  /** The sizes of all segments that were ever sent. */
  readonly #segments = new Map<string, number>();
  readonly #indexerClock = new FakeClock();
  readonly #core: IndexerCore = {
    ask: (to, command, options) => this.#world.core.ask(to, command, options),
    query: (to, query, options) => {
      if (query.kind === 'messagesIn') this.#mailReads++;
      // Short pages make the mailbox look large: they split moves, and a new mirror starts from the blocks.
      const limit = query.kind === 'feed' ? { limit: this.#dice.whole(5, 40) } : {};
      return this.#world.core.query(to, { ...query, ...limit }, options);
    },
    // `SimCore` reports an unreachable body as lost, which a search would accept.
    readBody: (hash) => {
      this.#mailReads++;
      return Promise.resolve(this.#samples.get(hash)!.raw);
    },
  };
  /** Its clock stands still, so nothing leaves the cache. */
  readonly #engine = new SearchEngine({
    core: { ...this.#core, shardCount: 1, inspect: () => Promise.resolve(null) },
    clock: Object.assign(new FakeClock(), { soon: queueMicrotask }),
  });
  readonly #mirror = new MailboxMirror(mailboxId, this.#core);
  readonly #world: MailboxWorld;
  #mailReads = 0;

  constructor(seed: number) {
    this.#dice = new Dice(`search ${seed}`);
    this.#world = new MailboxWorld(seed, ref, this.#dice);
  }

  async run(): Promise<void> {
    const world = this.#world;
    await world.form();
    await world.phase('creating', world.ask({ kind: 'create', accountId: 'ann', quotaBytes: 0 }));
    await world.phase('before the backup', this.#rounds(8));
    const backup = await world.backUpDuring(this.#rounds(2));
    await world.phase(
      'after the backup',
      this.#rounds(3).then(() => this.#checkCompleteIndex()),
    );
    if (world.failovers > 0) this.seen.add('failover');
    await world.restore(backup);
    await world.phase('restored', this.#compare());
    await world.phase(
      'after the restore',
      this.#rounds(5).then(() => this.#checkCompleteIndex()),
    );
    this.#engine.close();
  }

  async #rounds(count: number): Promise<void> {
    for (let round = 0; round < count; round++) {
      await Promise.all([this.#change(), this.#indexPartly()]);
      if (this.#dice.chance(0.2)) await this.#damageSegment();
      await Promise.all([this.#compare(), this.#indexPartly(), this.#dice.chance(0.2) ? this.#indexPartly() : null]);
      if (this.#world.hasStoppedNode) await this.#world.heal();
    }
  }

  async #scan() {
    const folders = await this.#world.query({ kind: 'folders' });
    const messages: Scanned[] = [];
    for (const { folderId } of folders.filter((folder) => folder.messages > 0)) {
      const rows = await this.#world.query({ kind: 'messages', folderId, afterUid: 0, limit: 1_000 });
      messages.push(...rows.map((row, position) => ({ ...row, position, sample: this.#samples.get(row.body.hash)! })));
    }
    return { folders, messages };
  }

  async #append(folder: string): Promise<void> {
    const sample = drawSample(this.#dice, this.#samples.size);
    const command = appendCommand(sample.raw, folder, drawSeconds(this.#dice) * 1_000);
    const { hash } = command.message.body;
    this.#samples.set(hash, sample);
    // The rows of earlier releases have no structure.
    const message = { ...command.message, ...(this.#dice.chance(0.1) && { structure: null }) };
    await this.#world.ask({ ...command, message }, [{ hash, bytes: sample.raw }]);
  }

  async #change(): Promise<void> {
    const dice = this.#dice;
    for (let left = dice.whole(2, 7); left > 0; left--) await this.#append(dice.pick(['INBOX', 'Work', 'Old']));
    const { folders, messages } = await this.#scan();
    for (const kind of dice.some(['copy', 'move', 'setFlags', 'expunge', 'undelete'] as const, 3)) {
      const { folderId } = dice.pick(messages);
      const uids = messages.filter((each) => each.folderId === folderId && dice.chance(0.3)).map(({ uid }) => uid);
      const flags = dice.some(flagNames, dice.whole(0, 2));
      if (kind === 'setFlags')
        await this.#world.ask({ kind, folderId, uids, mode: 'replace', flags, unchangedSince: null });
      else if (kind === 'expunge') await this.#world.ask({ kind, folderId, uids, keepMs });
      else if (kind === 'undelete') {
        const kept = await this.#world.query({ kind: 'keptMessages', after: [0, 0, 0], limit: 2 });
        for (const { id } of kept.messages) await this.#world.ask({ kind, id, into: 'INBOX' });
      } else await this.#world.ask({ kind, folderId, uids, toFolderId: dice.pick(messages).folderId });
    }
    const old = folders.find(({ name }) => name === 'Old');
    if (old !== undefined && dice.chance(0.2)) {
      await this.#world.ask({ kind: 'deleteFolder', folderId: old.folderId, keepMs });
      this.seen.add('folder deletion');
    }
    await this.#append('INBOX');
  }

  #index(options: Partial<IndexOptions>, faultShare: number) {
    const dice = this.#dice;
    const core: IndexerCore = {
      ...this.#core,
      ask: async (to, command, askOptions) => {
        this.#note(command as MailboxCommand);
        const isFailing = dice.chance(faultShare);
        const [answer] = await Promise.all([
          this.#core.ask(to, command, askOptions),
          // It strikes while the command is on its way, being replicated, or just committed.
          isFailing ? this.#world.killLeader(20) : null,
        ]);
        if (dice.chance(isFailing ? 0.5 : faultShare)) throw tryLater('stopping', 'The indexer has stopped.');
        return answer;
      },
      readBody: (hash) =>
        dice.chance(faultShare) ? Promise.reject(tryLater('objectStoreDown', 'No answer.')) : this.#core.readBody(hash),
    };
    const keepTextBytesMin = dice.pick([0, 280, 280, 280, 280, Infinity]);
    return indexMailbox(core, mailboxId, {
      clock: this.#indexerClock,
      random: dice,
      keepTextBytesMin,
      catchesUp: true,
      ...options,
    });
  }

  #note(command: MailboxCommand): void {
    if (command.kind === 'stageSegment') this.#segments.set(command.segmentId, command.bytes.length);
    if (command.kind === 'pruneIndex' && command.documentIds?.length) this.seen.add('purge');
    if (command.kind === 'dropIndex') this.seen.add('void blocks');
  }

  async #indexPartly(): Promise<void> {
    const dice = this.#dice;
    this.#indexerClock.jump(Math.round(dice.spread(1_000, 20_000_000)));
    const options = { stepsMax: dice.whole(0, 5), stepMessagesMax: dice.whole(1, 5), purgeDead: dice.chance(0.2) };
    const firstBlocks = dice.some([1, 6, 7, 8, 9], dice.whole(0, 2)).map((folderId) => [folderId, 0] as const);
    try {
      const { state, rebuiltSegments, unreadable } = await this.#index({ ...options, firstBlocks }, 0.04);
      if (state.manifest.segments.some(({ documents }) => documents > 5)) this.seen.add('merge');
      if (rebuiltSegments > 0) this.seen.add('rebuild');
      if (unreadable > 0) this.seen.add('unreadable body');
    } catch (error) {
      if (!(error instanceof OperationError) || !['stopping', 'indexChanged'].includes(error.code)) throw error;
    }
  }

  /** Replaces a segment with a copy that has some wrong bytes. */
  async #damageSegment(): Promise<void> {
    const { version, manifest, mustDrop } = await this.#world.query({ kind: 'indexState' });
    if (manifest.segments.length === 0 || mustDrop !== null) return;
    const old = this.#dice.pick(manifest.segments);
    const bytes = new Uint8Array(
      (await this.#world.query({ kind: 'segmentBytes', reads: [[old.id, 0, old.sizeBytes]] }))[0]!,
    );
    for (let left = this.#dice.whole(1, 5); left > 0; left--) bytes[this.#dice.whole(0, bytes.length - 1)]!++;
    const id = `${old.id}x`;
    this.#segments.set(id, bytes.length);
    const staged = await this.#world.ask({ kind: 'stageSegment', version, segmentId: id, offset: 0, bytes });
    const segments = manifest.segments.map((each) => (each === old ? { ...old, id } : each));
    await this.#world.ask({ kind: 'commitIndex', version: staged.version, manifest: { ...manifest, segments } });
  }

  async #compare(): Promise<void> {
    const dice = this.#dice;
    const { folders, messages } = await this.#scan();
    if (messages.length === 0) return;
    const mirror = dice.chance(0.5) ? this.#mirror : new MailboxMirror(mailboxId, this.#core);
    await mirror.sync();
    const views = folders.map((folder) => viewOf(mirror, folder));
    assert.deepEqual(
      views.flatMap((view) => Array.from(view.uids, (uid, at) => [view.folderId, uid, view.flagsAt(at)])),
      messages.map(({ folderId, uid, flags }) => [folderId, uid, flags]),
    );
    for (let left = 8; left > 0; left--) {
      const condition = drawCondition(dice, messages);
      const criteria = dice.chance(0.4) ? drawCriteria(dice) : [];
      const view = dice.pick(views.filter(({ uids }) => uids.length > 0));
      const all = messages.filter((message) => matches(message, condition));
      const expected = sortedBy(
        all.filter(({ folderId }) => folderId === view.folderId),
        criteria,
      ).map(({ position }) => position);
      const found = await (criteria.length === 0
        ? this.#engine.search(scope, view, condition)
        : this.#engine.sort(scope, view, condition, criteria));
      const asked = JSON.stringify({ condition, criteria });
      assert.equal(found.join(), expected.join(), `${asked} gives ${found.join()} for ${expected.join()}`);
      if (left > 1) continue;
      const paged: number[][] = [];
      let after: Cursor | null = null;
      do {
        const request: { limit: number; after: Cursor | null } = { limit: dice.whole(5, 40), after };
        const { hits, next } = await this.#engine.page(scope, views, condition, request);
        paged.push(...hits.map(({ folderId, message }) => [folderId, message.uid]));
        after = next;
      } while (after !== null);
      all.sort((a, b) => b.internalDateMs - a.internalDateMs || b.folderId - a.folderId || b.uid - a.uid);
      assert.deepEqual(
        paged,
        all.map(({ folderId, uid }) => [folderId, uid]),
        `the pages of ${asked}`,
      );
    }
  }

  /** A complete index answers a word search alone, and holds the words of exactly the mail that exists. */
  async #checkCompleteIndex(): Promise<void> {
    // A deleted folder loses its messages on a timer.
    await this.#world.sleep(1_000);
    // The wait for a retry starts when the current repair ends.
    await this.#index({}, 0);
    this.#indexerClock.jump(keepMs);
    const { manifest } = (await this.#index({ purgeDead: true, verifyFrom: 0 }, 0)).state;
    const { folders, messages } = await this.#scan();
    assert.deepEqual([manifest.indexedMessages, manifest.deadSinceMs, manifest.retry], [messages.length, null, null]);
    const { blocks } = await this.#world.query({ kind: 'indexBlocks' });
    const entries = blocks.flatMap(([, , bytes]) => entriesOf(decodeBlock(bytes)!));
    const listed = (all: readonly Pick<Scanned, 'uid' | 'modSeq' | 'flags'>[]): string[] =>
      all.map(({ uid, modSeq, flags }) => [modSeq, uid, ...flags].join()).sort();
    assert.deepEqual(listed(entries), listed(messages));
    await this.#mirror.sync();
    this.#mailReads = 0;
    for (const folder of folders) {
      const condition = { kind: 'text', fields: ['content'], text: 'here' } as const;
      const found = await this.#engine.sort(scope, viewOf(this.#mirror, folder), condition, drawCriteria(this.#dice));
      assert.equal(found.length, folder.messages);
    }
    assert.equal(this.#mailReads, 0, 'a search of a complete index has read a row or a body');
    await this.#compare();

    const documentIds = Array.from({ length: manifest.nextDocumentId }, (_, id) => id);
    const { texts } = await this.#world.query({ kind: 'keptTexts', documentIds });
    let stored = JSON.stringify(texts.map((text) => text && decodeText(text)));
    for (const [id, sizeBytes] of this.#segments) {
      const [bytes] = await this.#world.query({ kind: 'segmentBytes', reads: [[id, 0, sizeBytes]] });
      if (bytes) stored += plainSegment(bytes);
    }
    assert.deepEqual(new Set(stored.match(/only\d+here/g)), new Set(messages.map(({ sample }) => sample.ownWord)));
  }
}
