/**
 * The client of a mailbox that references a few bodies again and again: it appends them with and without their bytes, copies,
 * expunges and reads them. All such clients use the same bodies, so their shards tier, free and retire them independently.
 */
import { mailboxes, type Message } from '../../../actors/user-data/mailbox/protocol.ts';
import { OperationError } from '../../../runtime/base/errors.ts';
import { bodyHash } from '../../../runtime/store/body-hash.ts';
import { Edge } from '../clients/edge.ts';
import { readMailbox } from '../clients/imap-client.ts';
import { asOperator, filteredMailboxIdOf } from '../clients/setup.ts';
import { checkBodies } from '../final-check.ts';
import type { Dice } from '../../../library/simulator/random.ts';
import type { SimWorld } from '../world/sim-world.ts';

/** The last one is too large to travel with its entry. */
const bodies = [700, 900, 2_000, 70_000].map((size) => Buffer.from(`Subject: ${size}\r\n\r\n${'x'.repeat(size)}\r\n`));
const options = { ...asOperator, timeoutMs: 4_000 };
/** Few, so that the last reference to a body often goes. */
const messagesMax = 4;

export class SharingClient {
  readonly #world: SimWorld;
  readonly #edge: Edge;
  readonly #dice: Dice;
  readonly #mailboxId: string;
  #count = 0;

  constructor(world: SimWorld, name: string) {
    this.#world = world;
    this.#edge = new Edge(world, name);
    this.#dice = world.dice.split(name);
    this.#mailboxId = filteredMailboxIdOf(name);
  }

  async setUp(): Promise<void> {
    const command = { kind: 'create', accountId: this.#mailboxId, quotaBytes: 0 } as const;
    await this.#edge.core.ask(mailboxes.ref(this.#mailboxId), command, asOperator);
  }

  async run(isOver: () => boolean): Promise<void> {
    while (!isOver()) {
      await this.#world.timeline.sleep(this.#dice.spread(20, 500));
      try {
        await this.#act((await readMailbox(this.#edge, this.#mailboxId)).messages);
      } catch (error) {
        if (!(error instanceof OperationError)) throw error;
        this.#world.note(`${this.#mailboxId} ${error.code}`);
      }
    }
  }

  async check(): Promise<void> {
    await checkBodies(this.#world, this.#edge, (await readMailbox(this.#edge, this.#mailboxId)).messages);
  }

  async #act(messages: readonly Message[]): Promise<void> {
    const { core } = this.#edge;
    const luck = this.#dice.fraction();
    const isFull = messages.length >= messagesMax;
    if (messages.length === 0 || (luck < 0.4 && !isFull)) return await this.#append();
    const { folderId, uid, body } = this.#dice.pick(messages);
    const box = mailboxes.ref(this.#mailboxId);
    if (luck > 0.8) {
      const bytes = await core.readBody(body.hash);
      if (bodyHash(bytes) !== body.hash) this.#world.oracle.fail(`wrong bytes were served for ${body.hash}`);
    } else if (luck > 0.6 && !isFull) {
      await core.ask(box, { kind: 'copy', folderId, uids: [uid], toFolderId: folderId }, options);
    } else await core.ask(box, { kind: 'expunge', folderId, uids: [uid] }, options);
  }

  /** Without the bytes, it succeeds only if the leader has them or the shard has a location. */
  async #append(): Promise<void> {
    const bytes = new Uint8Array(this.#dice.pick(bodies));
    const hash = bodyHash(bytes);
    const receivedAtMs = this.#edge.clock.nowMs();
    const message = {
      mailId: `${this.#mailboxId}.${++this.#count}`,
      body: { hash, sizeBytes: bytes.length },
      header: { subject: 'shared', from: '', messageId: null },
      envelope: { reversePath: '', submitter: null, tenant: null, stream: null, tags: [] },
      receivedAtMs,
    };
    const placing = { folder: 'INBOX', flags: [], fingerprint: null, createFolder: false };
    await this.#edge.core.ask(
      mailboxes.ref(this.#mailboxId),
      { kind: 'append', message, internalDateMs: receivedAtMs, ...placing },
      { ...options, bodies: this.#dice.chance(0.5) ? [{ hash, bytes }] : [] },
    );
  }
}
