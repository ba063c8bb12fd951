/** A message to a thousand filtered mailboxes stays within the limits of a thread and of the mesh. */
// Tier: heavy
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { filterCopies, startRun } from '../../../../actors/delivery/filter/filter-copies.ts';
import { nothingWished } from '../../../../actors/mail/dsn-wishes.ts';
import { bodiesMax } from '../../../../cluster/rpc/wire-bodies.ts';
import type { Clock } from '../../../../runtime/base/clock.ts';
import type { CoreApi } from '../../../../runtime/threads/core-api.ts';
import { sampleMail, sampleRecipient } from '../../../support/mail-samples.ts';
import { FilterWorld, options } from './filter-world.ts';

void test('vacation replies of many recipients fit one commit, and few scripts run at a time', async (t) => {
  const world = await FilterWorld.open();
  t.after(() => world.admin.stop());
  const [address, from] = [await world.account('vacation "Away.";'), await world.account()];
  const { core, random, clock } = world.admin.context;
  const mailboxId = await world.mailboxId(address);
  const queries = { open: 0, most: 0 };
  const query: CoreApi['query'] = (ref, question, given) => {
    queries.most = Math.max(queries.most, ++queries.open);
    // Planning records nothing, so one mailbox can stand for all.
    return core
      .query(ref.kind === 'mailbox' ? { ...ref, key: mailboxId } : ref, question, given)
      .finally(() => queries.open--);
  };
  const sample = sampleMail();
  const mail = {
    message: { ...sample, envelope: { ...sample.envelope, reversePath: from } },
    bytes: Buffer.from(world.text([address], { from })),
    contentHash: '',
    dsn: nothingWished.dsn,
    isSenderKnown: true,
    smtpUtf8: false,
  };
  const run = startRun(Object.assign(Object.create(core) as CoreApi, { query }), { random, clock }, options);
  const copies = Array.from({ length: 1_000 }, (_, i) =>
    sampleRecipient({ mailboxId: `m${i}`, address, isFiltered: true }),
  );
  const { local, bodies } = await filterCopies(run, mail, { local: copies, remote: [] });
  assert.deepEqual(
    {
      fitsWithMessage: bodies.length + 1 <= bodiesMax,
      hasFewQueries: queries.most <= 100,
      replies: local.filter(({ filter }) => filter?.reply != null).length,
      kept: local.filter(({ filter }) => filter?.stores.length === 1).length,
    },
    { fitsWithMessage: true, hasFewQueries: true, replies: bodies.length, kept: 1_000 },
  );
  assert.match(local.at(-1)?.filter?.noReply ?? '', /too many replies/);
});

void test('slow scripts leave pauses for other sessions, and share one decoding of the body', async (t) => {
  const world = await FilterWorld.open();
  t.after(() => world.admin.stop());
  const address = await world.account('if body :contains "Hello" { discard; }');
  const mailboxId = await world.mailboxId(address);
  const bytes = Buffer.from(world.text([address]));
  const mail = {
    message: sampleMail(),
    bytes,
    contentHash: '',
    dsn: nothingWished.dsn,
    isSenderKnown: true,
    smtpUtf8: false,
  };
  const { core, random, clock: real } = world.admin.context;
  let [nowMs, pauses] = [0, 0];
  const clock: Clock = {
    ...real,
    monotonicMs: () => (nowMs += 50),
    after: (_, wake) => (pauses++, real.after(0, wake)),
  };
  const run = startRun(core, { random, clock }, options);
  const copy = sampleRecipient({ mailboxId, address, isFiltered: true });
  await filterCopies(run, mail, { local: [copy], remote: [] });
  // A run that decoded the body again would no longer find the word.
  bytes.write('xxxxx', bytes.indexOf('Hello'));
  pauses = 0;
  const { local } = await filterCopies(run, mail, { local: [copy, copy, copy], remote: [] });
  assert.deepEqual([pauses, local.map(({ filter }) => filter?.stores)], [3, [[], [], []]]);
});
