/**
 * One mailbox on three simulated nodes, and then restored from an older backup. Deliveries, the commands of IMAP, JMAP calls and
 * failovers overlap with two clients that follow the changes: the owner's, and that of a user who may read two folders.
 * `SEED=7` runs only that seed.
 */
// Tier: long
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { accountIdOf } from '../../../actors/edge/jmap/accounts.ts';
import { type Caller, capability, type JmapServices } from '../../../actors/edge/jmap/call.ts';
import { mailMethods } from '../../../actors/edge/jmap/methods.ts';
import { runRequest } from '../../../actors/edge/jmap/request.ts';
import { mailboxes } from '../../../actors/user-data/mailbox/protocol.ts';
import { Dice } from '../../../library/simulator/random.ts';
import { appendCommand } from '../../support/indexed-mail.ts';
import { isLongRun } from '../../support/long-run.ts';
import { sampleRecipient } from '../../support/mail-samples.ts';
import { MailboxWorld } from '../mailbox-world.ts';
import { FollowingClient, type Invoke } from './following-client.ts';

const ref = mailboxes.ref('ann');
const [inbox, sent] = [1, 2];

class JmapRun {
  readonly #dice: Dice;
  readonly #world: MailboxWorld;
  readonly #bodies = new Map<string, Uint8Array>();
  readonly #services: JmapServices;
  readonly #owner: FollowingClient;
  readonly #viewer: FollowingClient;

  constructor(seed: number) {
    const dice = (this.#dice = new Dice(`jmap ${seed}`));
    const world = (this.#world = new MailboxWorld(seed, ref, dice));
    const core = {
      ask: (to, command, options) => world.core.ask(to, command, options),
      // Short pages let changes fall between two queries of one call.
      query: (to, query, options) =>
        world.core.query(
          to,
          /^email(Events|List)$/.test(query.kind) ? { ...query, limit: dice.whole(3, 30) } : query,
          options,
        ),
      count: () => {},
      readBody: (hash, range) =>
        Promise.resolve(this.#bodies.get(hash)!.slice(range?.offset, range && range.offset + range.length)),
    } as Partial<JmapServices['core']> as JmapServices['core'];
    this.#services = {
      methods: mailMethods,
      core,
      clock: world.stillClock,
      random: dice,
      hostname: 'mail.test',
      messageBytesMax: 1_000_000,
      bug: (_what, error) => assert.ifError(error),
    };
    const queries = (id: string) => [
      { filter: { inMailbox: id } },
      { filter: { inMailbox: id }, sort: [{ property: 'receivedAt', isAscending: false }], collapseThreads: true },
      { filter: { notKeyword: '$seen' }, sort: [{ property: 'receivedAt' }] },
    ];
    this.#owner = new FollowingClient(this.#invokeAs('ann'), dice, queries('F1'));
    this.#viewer = new FollowingClient(this.#invokeAs('bob'), dice, queries('F1-ann'));
  }

  #invokeAs(user: string): Invoke {
    const caller = {
      principal: { kind: 'account', id: user },
      facts: { accountId: user, mailboxId: user },
      scopes: ['all'],
    };
    return async (name, args) => {
      const methodCalls = [[name, { accountId: accountIdOf('ann'), ...args }, 'c'] as const];
      const request = { using: [capability.core, capability.mail], methodCalls };
      const { methodResponses } = await runRequest(this.#services, caller as unknown as Caller, request);
      return JSON.parse(JSON.stringify(methodResponses[0]![1]));
    };
  }

  async run(): Promise<number> {
    const world = this.#world;
    await world.form();
    await world.phase('creating', this.#create());
    await world.phase('before the backup', this.#rounds(6));
    const backup = await world.backUpDuring(this.#rounds(2));
    await world.phase('after the backup', this.#rounds(2));
    assert.equal(this.#owner.resets.records, 0);
    await world.restore(backup);
    await world.phase('restored', this.#compare());
    assert.equal(this.#owner.resets.records, 3, 'a state from before the restore was accepted');
    await world.phase('after the restore', this.#rounds(2));
    return world.failovers;
  }

  async #create(): Promise<void> {
    const world = this.#world;
    await world.ask({ kind: 'create', accountId: 'ann', quotaBytes: 0 });
    await world.core.ask(mailboxes.ref('bob'), { kind: 'create', accountId: 'bob', quotaBytes: 0 }, world.options);
    for (const folderId of [inbox, sent])
      await world.ask({ kind: 'setRights', accountId: 'bob', folderId, mode: 'replace', rights: 'lrswite' });
    for (let i = 0; i < 10; i++) await this.#add();
    await this.#compare();
  }

  async #rounds(count: number): Promise<void> {
    for (let round = 0; round < count; round++) {
      const repeat = async (times: number, step: () => Promise<unknown>): Promise<void> => {
        for (let i = 0; i < times; i++) await step();
      };
      await Promise.all([
        repeat(4, () => this.#add()),
        repeat(8, () => this.#imapChange()),
        repeat(5, () => this.#jmapChange()),
        repeat(2, () => this.#owner.sync()),
        repeat(2, () => this.#viewer.sync()),
        this.#dice.chance(0.5) ? this.#world.killLeader(300) : null,
      ]);
      await this.#world.heal();
      if (round === count - 1 || this.#dice.chance(0.5)) await this.#compare();
    }
  }

  async #compare(): Promise<void> {
    // A deleted folder loses its messages on a timer.
    await this.#world.sleep(1_000);
    for (const [name, client] of [
      ['owner', this.#owner],
      ['viewer', this.#viewer],
    ] as const) {
      await client.sync();
      await client.assertEqualsFreshRead(`seed ${this.#world.seed}, ${name}`);
    }
  }

  async #add(): Promise<void> {
    const [dice, number] = [this.#dice, this.#bodies.size];
    const references = dice.chance(0.6) ? `References: <m${dice.whole(0, number)}@x>\r\n` : '';
    const bytes = new Uint8Array(Buffer.from(`Message-ID: <m${number}@x>\r\n${references}Subject: s\r\n\r\nText\r\n`));
    const append = appendCommand(bytes, dice.pick(['INBOX', 'Sent', 'Old', 'Old/Older']), 1_000 * dice.whole(0, 20));
    const { message } = append;
    this.#bodies.set(message.body.hash, bytes);
    const recipient = sampleRecipient({ fingerprint: null });
    await this.#world.ask(dice.chance(0.5) ? append : { kind: 'deliver', message, recipient }, [
      { hash: message.body.hash, bytes },
    ]);
  }

  async #imapChange(): Promise<void> {
    const [dice, world] = [this.#dice, this.#world];
    const folders = await world.query({ kind: 'folders' });
    const [{ folderId, name }, { folderId: toFolderId }] = [
      dice.chance(0.5) ? folders[0]! : dice.pick(folders),
      dice.pick(folders),
    ];
    const messages = await world.query({ kind: 'messages', folderId, afterUid: 0, limit: 1_000 });
    const uids = messages.filter(() => dice.chance(0.2)).map(({ uid }) => uid);
    const flags = dice.some(['\\Seen', '\\Deleted', '\\Flagged', '\\Draft', 'Work'], dice.whole(0, 2));
    const [kept] = (await world.query({ kind: 'keptMessages', after: [0, 0, 0], limit: 1 })).messages;
    const setFlags = { kind: 'setFlags', folderId, uids, mode: 'replace', flags, unchangedSince: null } as const;
    const command = dice.pick([
      setFlags,
      setFlags,
      { kind: 'copy', folderId, uids, toFolderId },
      { kind: 'move', folderId, uids, toFolderId },
      { kind: 'expunge', folderId, uids: dice.chance(0.5) ? uids : null, keepMs: 86_400_000 },
      { kind: 'undelete', id: kept?.id ?? [0, 0, 0], into: null },
      { kind: dice.pick(['subscribe', 'unsubscribe'] as const), name },
      dice.chance(0.5)
        ? { kind: 'renameFolder', folderId, name: `Folder ${dice.whole(1, 3)}` }
        : { kind: 'deleteFolder', folderId },
    ] as const);
    const expected = ['noSuchFolder', 'inboxStays', 'folderExists', 'folderHasChildren'];
    await world.ask(command).catch((error) => assert.ok(expected.includes(error.code), error));
  }

  async #jmapChange(): Promise<void> {
    const dice = this.#dice;
    const [user, client] = dice.chance(0.7) ? ['ann', this.#owner] : ['bob', this.#viewer];
    const [invoke, mailboxId] = [this.#invokeAs(user), dice.pick(client.ids('Mailbox'))];
    const patches = [
      { 'keywords/$seen': dice.pick([true, null]) },
      { keywords: { $flagged: true } },
      { mailboxIds: { [mailboxId]: true } },
      { [`mailboxIds/${mailboxId}`]: dice.pick([true, null]) },
    ];
    const ids = client.ids('Email').filter(() => dice.chance(0.1));
    const update = Object.fromEntries(ids.map((id) => [id, dice.pick(patches)]));
    const answer = await (dice.chance(0.85)
      ? invoke('Email/set', { update, destroy: ids.filter(() => dice.chance(0.2)) })
      : invoke('Mailbox/set', {
          create: { a: { name: `New ${dice.whole(1, 3)}`, parentId: mailboxId } },
          update: { [mailboxId]: { isSubscribed: dice.chance(0.5) } },
        }));
    assert.equal(answer.type, undefined, JSON.stringify(answer));
  }
}

void test('a client that follows only the changes ends equal to a fresh read, through failovers and a restore', async () => {
  const given = process.env['SEED'];
  if (given !== undefined) return void (await new JmapRun(Number(given)).run());
  let failovers = 0;
  for (let seed = 1; seed <= (isLongRun ? 100 : 3); seed++) failovers += await new JmapRun(seed).run();
  assert.ok(failovers > 0);
});
