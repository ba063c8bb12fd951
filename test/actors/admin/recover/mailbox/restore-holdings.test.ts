/** The restore of a removed account, from the rows that a backup would read. */
// Tier: heavy
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { accountRemove } from '../../../../../actors/admin/accounts/account/account-admin.ts';
import { accountOf, ask, query } from '../../../../../actors/operations/calls/directory.ts';
import { mailboxOwner, mailboxRestoreHolding } from '../../../../../actors/admin/recover/mailbox/restore-admin.ts';
import { ScriptStore } from '../../../../../actors/delivery/scripts/script-store.ts';
import { accounts } from '../../../../../actors/directory/account/protocol.ts';
import { addresses } from '../../../../../actors/directory/address/protocol.ts';
import { sharedDirectory } from '../../../../../actors/directory/shared-directory/protocol.ts';
import { signInOf } from '../../../../../actors/directory/sign-in/protocol.ts';
import { findSuppressions } from '../../../../../actors/tracking/client/suppression-list.ts';
import { senders } from '../../../../../actors/tracking/senders/protocol.ts';
import { sesResources } from '../../../../../actors/tracking/ses-resources/protocol.ts';
import { mailboxes } from '../../../../../actors/user-data/mailbox/protocol.ts';
import { badArguments } from '../../../../../runtime/cli/codes.ts';
import { type AdminWorld, adminWorld } from '../../admin-world.ts';
import { backUp, type MemoryBackup, restoreFrom } from './memory-backup.ts';
import { onlyInLongRun } from '../../../../support/long-run.ts';

const ann = 'ann@x.example';
let world: AdminWorld;
let backup: MemoryBackup;
let original: Awaited<ReturnType<typeof stateOfAnn>>;

const run = (line: string) => world.json(line.replace(/@(?![a-z])/g, '@x.example').split(' '));
const call = (row: any, args: object, upload = new Uint8Array()): Promise<any> =>
  row.handle(world.context, args, upload);
const remove = (address = ann) => call(accountRemove, { address });

async function giveAnnEverything(): Promise<void> {
  const { context } = world;
  for (const line of ['domain add x.example', 'domain add y.example', 'account add bob@', 'shared create info@'])
    await run(line);
  const { accountId, mailboxId } = await run('account add ann@ --must-change');
  await run('address add ann@y.example --to ann@');
  await run('account send-as ann@ --grant bob@ info@ @y.example');
  await run('suppression add left@outside.test --sender ann@');
  await run('sender pause ann@');
  await run('token create ann@ --label shop');
  await run('shared grant ann@ bob@ read');
  await run('shared grant info@ ann@ read');
  await ask(context, accounts.ref(accountId), { kind: 'setSendLimit', period: 'day', limit: 7 });
  const scripts = new ScriptStore(context.core, mailboxId, { principal: context.principal });
  await scripts.put('main', 'keep;', { activates: true });
  const bodies = { text: 'away', html: '<b>away</b>', isTextDerived: true } as const;
  await scripts.setVacation({ subject: null, ...bodies, fromMs: null, untilMs: null, days: 7 });
  const signIn = signInOf({ realm: 'account', id: accountId });
  const totp = { key: 'abcd', usedStep: 1, createdMs: 1 };
  const { revision } = await ask(context, signIn, {
    kind: 'restoreFactors',
    totp,
    passkeys: [],
    recoveryHashes: ['h'],
  });
  await ask(context, accounts.ref(accountId), { kind: 'setAppPasswordsOnly', isOn: true, revision });
  await ask(context, signIn, { kind: 'bindIdentity', issuer: 'i', user: 'u' });
  const ses = sesResources.ref(accountId);
  const options = {
    isSendingEnabled: false,
    pool: null,
    suppressedReasons: null,
    hasReputationMetrics: false,
    tags: [],
  };
  await ask(context, ses, { kind: 'putTemplate', mode: 'create', name: 't', content: { text: 'hi', html: undefined } });
  await ask(context, ses, { kind: 'createConfigurationSet', name: 's', options });
  await ask(context, ses, {
    kind: 'createIdentity',
    identity: { name: ann, configurationSet: 's', tags: [], topics: { Bounce: 'arn:aws:sns:::t' } },
  });
}

async function stateOfAnn() {
  const { context } = world;
  const { accountId, mailboxId } = await accountOf(context, 'ann@y.example');
  const [account, signIn, ses] = [
    accounts.ref(accountId),
    signInOf({ realm: 'account', id: accountId }),
    sesResources.ref(accountId),
  ];
  const { enabled, sendAs, sendLimits, appPasswordsOnly } = await query(context, account, { kind: 'facts' });
  const [password] = await query(context, account, { kind: 'credentials', scope: null, isBrowser: true });
  return {
    facts: { accountId, enabled, sendAs, sendLimits, appPasswordsOnly },
    password: [password?.hash, password?.mustChange],
    factors: { ...(await query(context, signIn, { kind: 'factors' })), revision: 0 },
    identity: await query(context, signIn, { kind: 'identity' }),
    filter: await query(context, mailboxes.ref(mailboxId), { kind: 'filter', knownDigest: null }),
    isFiltered: 'isFiltered' in (await query(context, addresses.ref(ann), { kind: 'resolve' })),
    suppressed: await findSuppressions(context.core, accountId, ['left@outside.test'], {
      principal: context.principal,
    }),
    pause: (await query(context, senders, { kind: 'sender', sender: accountId }))?.pause?.cause,
    template: (await query(context, ses, { kind: 'template', name: 't', knownVersion: null })).content?.text,
    set: await query(context, ses, { kind: 'sending', name: null, identities: [ann] }),
  };
}

const restore = (options = {}): Promise<string> => restoreFrom(world, backup, { address: ann, ...options });

void describe('the restore of a removed account', () => {
  before(async () => {
    world = await adminWorld();
    await giveAnnEverything();
    original = await stateOfAnn();
    backup = await backUp(world);
  });
  after(() => world.stop());

  void test('lists what it leaves out, and a dry run changes nothing', async () => {
    await remove();
    const lists = /authenticator app[^]*Left out[^]*bob@x[^]*info@x[^]*Tokens: shop/;
    world.failAfterAsks(0);
    assert.match(await restore({ isDryRun: true }), lists);
    world.failAfterAsks(Infinity);
    assert.match(await restore(), lists);
    assert.deepEqual(await run('token list ann@'), []);
    assert.deepEqual((await stateOfAnn()).filter.vacation, original.filter.vacation);
    assert.equal(await restore(), 'existing');
  });

  void test(
    'can be interrupted after any step, and brings back all that protected the account or others',
    onlyInLongRun,
    async () => {
      for (let cut = 0, isComplete = false; !isComplete; cut++) {
        await remove();
        world.failAfterAsks(cut);
        isComplete = await restore().then(
          () => true,
          (error: any) => (assert.equal(error.code, 'testDied'), false),
        );
        world.failAfterAsks(Infinity);
        await restore();
        assert.deepEqual(await stateOfAnn(), original, `cut ${cut}`);
      }
    },
  );

  void test('cannot change an account that is in use, and refuses malformed rows', async () => {
    const args = { address: ann, accountId: original.facts.accountId, kind: 'secondFactors', isDryRun: false };
    await assert.rejects(call(mailboxRestoreHolding, args, Buffer.from('[]')), { code: 'accountExists' });
    for (const rows of ['[', '[{"key":["t"],"value":1}]', '[{"key":["\\u0000"],"value":1}]']) {
      await assert.rejects(call(mailboxRestoreHolding, args, Buffer.from(rows)), { code: 'backupDamaged' });
    }
  });

  void test('leaves the account disabled if its second factors cannot be read', async () => {
    await remove();
    assert.match(await restore({ damaged: 'sign-in' }), /disabled, because the backup is damaged/);
    assert.equal((await stateOfAnn()).facts.enabled, false);
  });

  void test('gives it no right to an address or a domain that has a new owner', async () => {
    for (const address of [ann, 'bob@x.example', 'info@x.example']) await remove(address);
    for (const line of ['account add bob@', 'domain remove y.example', 'domain add y.example']) await run(line);
    await restore({ address: 'info@x.example' });
    assert.match(await restore(), /has changed: @y.example, bob@x.example\.\nAddresses not restored: ann@y.example/);
    assert.deepEqual((await run('account send-as ann@')).sendAs, ['info@x.example']);
  });

  void test('brings a shared mailbox back as one', async () => {
    const { accountId } = await accountOf(world.context, 'info@x.example');
    await run('shared remove info@ --yes');
    await restore({ address: 'info@x.example' });
    assert.equal(await query(world.context, sharedDirectory, { kind: 'has', accountId }), true);
  });

  void test('finds a renamed account whose new address was an alias for others in the backup', async () => {
    for (const line of ['account add cy@', 'address add help@ --to bob@ info@']) await run(line);
    const earlier = await backUp(world);
    for (const line of ['address remove help@', 'account rename cy@ help@']) await run(line);
    assert.equal(await restoreFrom(world, earlier, { address: 'help@x.example' }), 'existing');
    await remove('help@x.example');
  });

  void test('gives no mail to the next owner of the address', async () => {
    for (const line of ['account rename ann@ anna@', 'address remove ann@']) await run(line);
    await assert.rejects(restore(), /renamed to anna@/);
    await run('account add ann@');
    await assert.rejects(restore({ isSameOwner: true }), /renamed to anna@/);
    await remove('anna@x.example');
    await assert.rejects(restore(), { code: 'addressReassigned' });
    assert.equal(await restore({ isSameOwner: true }), 'replaced');
  });

  void test('gives no mail to the next owner of the domain', async () => {
    for (const address of [ann, 'bob@x.example', 'info@x.example']) await remove(address);
    for (const line of ['domain remove x.example', 'domain add x.example']) await run(line);
    await assert.rejects(restore(), { code: 'addressReassigned' });
    assert.deepEqual(await run('account list'), []);
    assert.match(await restore({ isSameOwner: true }), /^Recreated/);
  });

  void test('asks for an upgraded node', async (t) => {
    t.mock.method(mailboxOwner, 'handle', async (_: unknown, args: object) => {
      if ('formerAccountId' in args) throw badArguments('mailbox owner', 'Unrecognized key');
      return { address: ann, isTaken: false, account: null };
    });
    await assert.rejects(restore(), /run it against an upgraded node/);
  });
});
