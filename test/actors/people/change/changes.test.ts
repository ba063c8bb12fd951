/** Leases and stored intents where they meet failures, clocks, restores, older nodes and the admins of other domains. */
// Tier: heavy
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { localCaller } from '../../../../actors/operations/calls/caller.ts';
import { invoke } from '../../../../actors/admin/endpoints/invoke.ts';
import { changeWarnings } from '../../../../actors/admin/recover/change/change-admin.ts';
import { passwordCredential } from '../../../../actors/people/account/account-lifecycle.ts';
import { changing } from '../../../../actors/people/change/changing.ts';
import { ask } from '../../../../actors/operations/calls/directory.ts';
import { accounts } from '../../../../actors/directory/account/protocol.ts';
import { changeList } from '../../../../actors/directory/changes/protocol.ts';
import { dayMs, minuteMs } from '../../../../runtime/base/durations.ts';
import { refused, tryLater } from '../../../../runtime/base/errors.ts';
import { sleep } from '../../../../runtime/base/waiting.ts';
import { alertLevels } from '../../../../runtime/node/alerts-port.ts';
import { clusterPort } from '../../../../runtime/node/cluster-port.ts';
import type { OfficeOptions } from '../../../sim/office/office-world.ts';
import { simulatedOffice } from '../../../sim/office/office.ts';
import { allEndpoints } from '../../../support/endpoints.ts';
import { operator } from '../../admin/endpoints/access-world.ts';

const ann = 'ann@a.example';
const principal = { kind: 'operator', id: 'test' } as const;

async function open(t: TestContext, options: OfficeOptions = {}) {
  const office = await simulatedOffice({ background: ['changes'], ...options });
  t.after(() => office.stop());
  const run = (line: string, node?: string, input = '') => office.json(line.split(' '), input, node);
  for (const line of ['domain add a.example', 'domain add b.example', `account add ${ann}`]) await run(line);

  const contextOf = (node = 'n1') => ({ ...office.node(node).context, caller: localCaller, principal });
  /** Runs `instead` in place of the commands of that kind, until the returned function is called. */
  const replace = (kind: string, instead: () => Promise<unknown>): (() => void) => {
    const { core } = office.node('n1').context;
    const real = core.ask.bind(core);
    const { mock } = t.mock.method(core, 'ask', (ref: any, command: any, given: any) =>
      command.kind === kind ? instead() : real(ref, command, given),
    );
    return () => mock.restore();
  };
  const states = async () => (await run('account list')).map(({ address, state }: any) => `${address} ${state}`);
  const changes = async () => (await run('change list')).changes;
  return { office, run, contextOf, replace, states, changes };
}

const damaged = () => Promise.reject(refused('rowDamaged', 'A row is damaged.'));

void test('a change that keeps failing is reported, lets a lock-out pass, and ends when its cause is gone', async (t) => {
  const { office, run, contextOf, replace, states, changes } = await open(t);
  const repair = replace('finishRename', damaged);
  await assert.rejects(run(`account rename ${ann} anna@a.example`), { code: 'rowDamaged' });
  assert.deepEqual(await changeWarnings(contextOf()), []);

  await office.pass(minuteMs);
  const [warning] = await changeWarnings(contextOf());
  assert.match(warning!.what, /account rename of ann@a.example keeps failing: A row is damaged/);
  assert.deepEqual(await alertLevels.call(contextOf().core), { changesUnfinished: 1 });
  await assert.rejects(run('account remove anna@a.example'), { code: 'changeInProgress', message: /change cancel/ });
  await run('account add bob@a.example');
  await run('account disable anna@a.example');

  repair();
  await office.pass(10 * minuteMs);
  assert.deepEqual(await states(), ['anna@a.example disabled', 'bob@a.example active']);
  assert.deepEqual([await changes(), await alertLevels.call(contextOf().core)], [[], {}]);
  const { records } = await office.call('audit', { action: 'account-rename', target: ann });
  assert.equal(records.filter(({ outcome }: any) => outcome === 'ok').length, 1);
});

void test('only the admins of its domain see and cancel a change', async (t) => {
  const { office, run, replace, changes } = await open(t);
  replace('finishRename', damaged);
  await assert.rejects(run(`account rename ${ann} anna@a.example`));
  const [{ id }] = await changes();
  const as = (domain: string, name: string, args = {}): Promise<any> =>
    invoke(
      allEndpoints.find((row) => row.name === name)!,
      operator('domain-admin', [domain]),
      office.node().context,
      args,
    );

  assert.deepEqual(await as('b.example', 'change-list'), { changes: [] });
  await assert.rejects(as('b.example', 'change-cancel', { id }), { code: 'noSuchChange' });
  await as('a.example', 'change-cancel', { id });
  assert.deepEqual(await changes(), []);
  await run('account set anna@a.example --name Anna');
});

void test('a change that a full disk refuses from the start is not made later', async (t) => {
  const { office, run, replace, states } = await open(t);
  const free = replace('reserve', () => Promise.reject(tryLater('storageFull', 'The disk is full.')));
  await assert.rejects(run(`account rename ${ann} anna@a.example`), { code: 'storageFull' });
  free();
  await office.pass(dayMs);
  assert.deepEqual(await states(), [`${ann} active`]);
});

void test('a second change waits for the lease of a dead node, and then finishes its change first', async (t) => {
  const { office, run, replace, states } = await open(t, { nodes: 3 });
  replace('retype', async () => office.crash('n1'));
  await assert.rejects(run(`account rename ${ann} anna@a.example`, 'n1'), { code: 'nodeWentAway' });
  assert.equal((await run('account remove anna@a.example', 'n2')).releasedAddresses.length, 2);
  assert.deepEqual([await states(), await run('address list')], [[], []]);
});

void test('a slow cluster finishes the many changes of a dead node within a minute', async (t) => {
  const { office, run, replace, changes } = await open(t, { nodes: 3 });
  const count = 64;
  let begun = 0;
  replace('reserve', async () => (++begun === count ? office.crash('n1') : new Promise(() => {})));
  for (const node of ['n2', 'n3']) {
    const { core } = office.node(node).context;
    const real = core.ask.bind(core);
    t.mock.method(core, 'ask', async (ref: any, command: any, given: any) => {
      if (command.kind === 'takeOver') await sleep(office.clock, 2_000);
      return await real(ref, command, given);
    });
  }

  await Promise.allSettled(Array.from({ length: count }, (_, at) => run(`account add user${at}@a.example`, 'n1')));
  await sleep(office.clock, 10_000);
  assert.equal((await changes()).length, count);

  // `office.pass` would wait for the work that has begun.
  await sleep(office.clock, minuteMs - 10_000);
  assert.deepEqual(await changes(), []);
});

void test('a holder keeps its lease through a step of the clock, and writes nothing once it has lost it', async (t) => {
  const { office, run, contextOf, replace } = await open(t);
  const { accountId } = await run(`account show ${ann}`);
  const order: string[] = [];
  await changing(contextOf(), { names: [ann] }, async (leased) => {
    const rename = (displayName: string) =>
      ask(leased, accounts.ref(accountId), { kind: 'setDisplayName', displayName });
    const resume = replace('renew', () => Promise.reject(tryLater('noLeader', 'No leader.')));
    office.setClockAhead(dayMs);
    // The first of the two timers fires.
    await sleep(office.clock, 35_000);
    resume();
    const second = run(`account set ${ann} --name Second`).then(() => order.push('second'));
    await sleep(office.clock, 10_000);
    await rename('First');
    order.push('first');

    const reconnect = replace('renew', () => Promise.reject(tryLater('noLeader', 'No leader.')));
    await second;
    reconnect();
    await assert.rejects(rename('Late'), { code: 'changeInterrupted' });
  });
  assert.deepEqual(order, ['first', 'second']);
  assert.equal((await run(`account show ${ann}`)).displayName, 'Second');
});

void test('a change of the domain gets its turn before later changes of its accounts', async (t) => {
  const { office, run, contextOf } = await open(t);
  const order: string[] = [];
  const later: Promise<unknown>[] = [];
  await changing(contextOf(), { names: [ann] }, async () => {
    for (const line of [`domain set a.example --catch-all ${ann}`, 'account add bob@a.example']) {
      later.push(run(line).then(() => order.push(line.split(' ')[0]!)));
      await sleep(office.clock, 1_000);
    }
  });
  await Promise.all(later);
  assert.deepEqual(order, ['domain', 'account']);
});

void test('a restore continues no change, and reports it until it is repeated', async (t) => {
  const { office, run, contextOf, replace, states, changes } = await open(t);
  replace('purge', damaged);
  await assert.rejects(run(`account remove ${ann} --purge`));
  await office.restore(await office.backUp());
  await office.pass(2 * dayMs);
  assert.deepEqual(await states(), [`${ann} unfinished`]);
  await assert.rejects(run(`account add ${ann}`), { code: 'removalUnfinished' });
  assert.match((await changeWarnings(contextOf()))[0]!.what, /account remove of ann@a.example was under way/);

  await run(`account remove ${ann}`);
  assert.deepEqual([await states(), await changes()], [[], []]);
});

void test('an interrupted securing is finished without its password, and keeps the password that it had set', async (t) => {
  const { office, run, contextOf, replace } = await open(t);
  const { accountId } = await run(`account show ${ann}`);
  await run(`token create ${ann}`);
  let stored = '';
  replace('removeCredential', async () => {
    stored = JSON.stringify(await contextOf().core.query(changeList, { kind: 'list' }, { principal }));
    office.crash();
  });
  await assert.rejects(office.call('account-secure', { address: ann, password: 'telltale' }));
  assert.match(stored, /"kind":"secure"/);
  assert.doesNotMatch(stored, /telltale|argon2/);

  await office.restart();
  await office.rest();
  const held = await contextOf().core.query(
    accounts.ref(accountId),
    { kind: 'credentials', scope: null },
    { principal },
  );
  assert.deepEqual(
    held.map(({ hash }) => Buffer.from(hash.split('$').at(-1)!, 'base64url').toString()),
    ['telltale'],
  );
});

for (const way of ['reset', 'changed'] as const) {
  void test(`an interrupted securing replaces a password that an intruder has ${way} meanwhile`, async (t) => {
    const { office, run, contextOf, replace } = await open(t);
    const { accountId } = await run(`account show ${ann}`);
    const ref = accounts.ref(accountId);
    const asIntruder = (command: any) =>
      contextOf().core.ask(ref, command, { principal: { kind: 'account', id: ann } });
    await asIntruder({ kind: 'beginRecoveryAddress', address: 'evil@far.example', codeHash: 'code' });
    await asIntruder({ kind: 'confirmRecoveryAddress', codeHash: 'code' });
    await asIntruder({ kind: 'addResetLink', linkHash: 'link' });

    const credential = passwordCredential('$argon2id$intruder');
    const repair = replace('addCredential', async () => {
      repair();
      await asIntruder(
        way === 'reset'
          ? { kind: 'resetPassword', linkHash: 'link', credential }
          : { kind: 'addCredential', credential, replaceKind: true },
      );
      office.crash();
    });
    await assert.rejects(run(`account secure ${ann}`));
    await office.restart();
    await office.pass(minuteMs);

    const [password] = await contextOf().core.query(ref, { kind: 'credentials', scope: null }, { principal });
    assert.notEqual(password!.hash, credential.hash);
  });
}

void test('a request of the user never waits for the end of a securing', async (t) => {
  const { office, run, contextOf } = await open(t);
  const user = { ...contextOf(), caller: { ...localCaller, kind: 'account' } } as const;
  const securing = run(`account secure ${ann}`);
  await sleep(office.clock, 200);
  await assert.rejects(
    changing(user, { names: [ann] }, async () => {}),
    { code: 'changeInProgress' },
  );
  assert.ok(await changing(user, { names: [ann], isUrgent: true }, async ({ lease }) => lease.refusal));
  await securing;
});

void test('a change whose holder has died does not undo the lock-out that passed it', async (t) => {
  const { office, run, replace, changes } = await open(t, { nodes: 3 });
  replace('end', async () => office.crash('n1'));
  await assert.rejects(run(`account set ${ann} --forward evil@far.example`, 'n1'));
  await run(`account secure ${ann}`, 'n2');
  await office.pass(2 * minuteMs);
  assert.equal((await run(`account show ${ann}`)).forward, null);
  assert.equal((await changes())[0].state, 'overtaken');
});

void test('an offboarding passes a change that keeps failing', async (t) => {
  const { run, replace } = await open(t);
  replace('finishRename', damaged);
  await assert.rejects(run(`account rename ${ann} anna@a.example`));
  assert.deepEqual((await run('account offboard anna@a.example')).failures, []);
});

void test('an interrupted securing stays listed while one of its parts fails', async (t) => {
  const { office, run, replace, changes } = await open(t);
  await run(`account set ${ann} --forward evil@far.example`);
  replace('amendMailbox', async () => office.crash());
  await assert.rejects(run(`account secure ${ann}`));
  await office.restart();
  const repair = replace('amendMailbox', damaged);
  await office.pass(minuteMs);
  assert.match((await changes())[0].lastError.text, /Forward: A row is damaged/);

  repair();
  await office.pass(10 * minuteMs);
  assert.deepEqual([(await run(`account show ${ann}`)).forward, await changes()], [null, []]);
});

void test('many parallel changes of one group all succeed', async (t) => {
  const { office, run } = await open(t);
  await run('group create team@a.example');
  const add = (at: number) =>
    office.call('group-change-members', { address: 'team@a.example', add: [`${at}@far.example`] });
  await Promise.all(Array.from({ length: 100 }, (_, at) => add(at)));
  assert.equal((await run('group show team@a.example')).memberCount, 100);
});

void test('beside an older node, no command uses the actor of the changes', async (t) => {
  const requireFeature = (name: unknown) => {
    if (name === '0.4.0') throw refused('featureOff', 'A node is older.');
  };
  const { office, run, states, changes } = await open(t, {
    inspections: { [clusterPort.requireFeature.name]: requireFeature },
  });
  const { mock } = t.mock.method(office.node().context.core, 'ask');
  for (const line of [
    `account rename ${ann} anna@a.example`,
    'account remove anna@a.example',
    'account undelete anna@a.example --enable',
  ])
    await run(line);
  assert.deepEqual([await states(), await changes()], [['anna@a.example active'], []]);
  assert.ok(mock.callCount() > 0 && mock.calls.every(({ arguments: [ref] }) => ref.kind !== changeList.kind));
});
