/**
 * Changes to accounts, groups and domains from commands, LDAP and SCIM, with mail and every way back.
 *
 * Without an operator's help, no change stays unfinished and each address works. No accepted message is lost, nobody gets what was
 * meant for another owner, and an account that is back has what its holdings declare.
 */
import assert from 'node:assert/strict';
import { query } from '../../../../../actors/operations/calls/directory.ts';
import { changeList, isHalted } from '../../../../../actors/directory/changes/protocol.ts';
import { fallback } from '../../../../../runtime/base/errors.ts';
import { mailboxes } from '../../../../../actors/user-data/mailbox/protocol.ts';
import { ann, bob, info } from '../../../../actors/people/life-cycle/samples.ts';
import type { Office } from '../../office.ts';
import { isUncertain, type Operation, type Scenario } from '../../scenario.ts';
import { checkCounts } from './counts.ts';
import { Directories } from './directories.ts';
import { spareDomain } from './draw.ts';
import { adminContextOf, checkDeclared, checkNextOwner, checkWriter, equipWriter, giveSamples } from './holdings.ts';
import { checkNoLoss, checkSecrecy, type Mailbox, ownersWith, readPlaces } from './mail-check.ts';
import { Model, removals, waysBack } from './model.ts';
import { Owners } from './owners.ts';
import type { State } from './state.ts';
import { steps } from './steps.ts';

const [cy, di, desk, sales] = ['cy', 'di', 'desk', 'sales'].map((name) => `${name}@a.example`) as [
  string,
  string,
  string,
  string,
];

export const accounts: Scenario<State> = {
  async open(office, run) {
    const owners = new Owners(office.world);
    await office.json(['set', 'mailbox.keepDeleted', '300d']);
    await office.json(['set', 'ldap.disablePercent', '100']);
    for (const domain of ['a.example', spareDomain]) await office.json(['domain', 'add', domain]);
    for (const address of [bob, ann]) await office.json(['account', 'add', address, '--name', address]);
    await office.json(['shared', 'create', info]);
    const sampled = await giveSamples(office);
    const cast = owners.current.map(({ owner }) => owner);

    await office.json(['account', 'add', cy, '--name', cy]);
    await equipWriter(office);
    // These limits are never reached. The scenario `limits` has those that are.
    if (office.world.dice.split('limits').chance(0.5))
      await office.json(['domain', 'set', 'a.example', '--accounts-max', '1000', '--storage-max', '1G']);
    await office.json(['operator', 'add', 'provider', '--role', 'provisioner', '--without-password']);
    const { token } = await office.json(['operator', 'token', 'provider', '--expires', 'never']);
    return {
      run,
      owners,
      directories: new Directories(office, token),
      sampled,
      cast,
      returns: new Map(),
      archive: null,
    };
  },

  opening: [
    ['add', { address: di }],
    ['add', { address: desk, isShared: true }],
    ['grant', { address: desk, other: cy }],
    ['createGroup', { address: sales, other: cy }],
    ['join', { address: sales, other: di }],
    ['ldap', { id: 'ldap 1', state: 'active', address: 'lu@a.example' }],
    ['addAlias', { address: 'help@a.example', other: [di, 'lu@a.example'] }],
    ['ldap', { id: 'ldap group', state: 'active', address: 'staff@a.example', members: ['ldap 1'] }],
    ['scim', { id: 'scim 1', state: 'active', address: 'sam@a.example' }],
    ['scim', { id: 'scim group', state: 'active', address: 'crew@a.example', members: ['scim 1'] }],
    ['openGroup', { address: 'staff@a.example' }],
    ['openGroup', { address: 'crew@a.example' }],
    ...[cy, di, desk, 'lu@a.example', 'sam@a.example'].map((address) => ['send', { address }] as const),
    ['invite', { address: cy, other: di }],
    ['archive', {}],
  ],

  steps,
  eventShare: 0.25,

  async check(office, history, state) {
    const { run, directories } = state;
    // The next sync is due, and the provider repeats its requests.
    await directories.sync('n1');
    for (const id of [...directories.unanswered]) await run.add('scim', { id });
    await repeatAsTold(office, history, state);
    await office.rest();

    let listed = await directories.listAccounts();
    await checkFinished(office, listed, state);
    const probes = await probeAddresses(office, state);
    let model = new Model(history, state);
    const removed: any[] = (await office.call('account-list-removed')).accounts;
    const places = await readPlaces(office, [...listed, ...removed]);
    checkSecrecy(history, places, model, state);
    checkAccounts(history, listed, removed, model, state);
    await checkGrants(office, listed, model, state);
    await checkNextOwner(office, listed, model, state);
    for (const probe of probes) checkProbe(probe, ownersWith(places, probe), model, state);

    // Now an operator asks for all mail that is still kept.
    const left = await recoverAll(removed, history, state);
    await office.rest();
    listed = await directories.listAccounts();
    model = new Model(history, state);
    checkNoLoss(history, await readPlaces(office, [...listed, ...left]), model, state);
    await checkDeclared(office, listed, model, state);
    await checkWriter(office, listed, model, state);
    await office.pass(2_000);
    await checkCounts(office, 'a.example', state.owners);
  },
};

/**
 * The cluster leaves three things to an operator. Only `mailbox restore` can read its backup. A change that was under way in a
 * restored backup may be the reason for the restore, and one that a lock-out has overtaken could undo it, so `status` asks to repeat
 * or cancel those.
 */
async function repeatAsTold(
  office: Office,
  history: readonly Operation[],
  { run, directories, returns }: State,
): Promise<void> {
  const changes = await query(adminContextOf(office), changeList, { kind: 'list' });
  const halted = changes.filter(isHalted);
  const listed = await directories.listAccounts();

  for (const { kind, args, number, effect, isBeforeRestore } of [...history]) {
    const returned = returns.get(number);
    const names = returned?.addresses ?? [
      args.address ?? directories.entries.scim.get(args.id)?.address ?? spareDomain,
    ];
    const isNamed =
      effect === 'possible' &&
      halted.some(
        (change) =>
          (isBeforeRestore || change.state === 'overtaken') && change.names.some((name) => names.includes(name)),
      );
    // Mail, calendars and contacts follow after the account is finished, and it may have been renamed since.
    const begun = listed.find(({ address, state, accountId }) =>
      state === 'unfinished' ? names.includes(address) : returned?.accountIds.includes(accountId),
    );
    const isCutOff = kind === 'restoreMailbox' && effect === 'possible' && begun !== undefined;
    const renamed = isCutOff && !names.includes(begun.address) ? { address: begun.address } : {};
    if (isNamed || isCutOff) await run.add(kind, { ...args, ...renamed, repeats: number });
  }
  for (const { id } of halted) await office.call('change-cancel', { id }).catch(fallback(null, 'noSuchChange'));
}

async function checkFinished(office: Office, listed: readonly any[], { owners }: State): Promise<void> {
  const { changes } = await office.call('change-list');
  assert.ok(changes.length === 0, `A change stays pending: ${changes[0]?.change}: ${changes[0]?.lastError?.text}`);
  for (const { address, state } of listed) assert.ok(state !== 'unfinished', `An account is unfinished: ${address}.`);

  const addresses: any[] = await office.json(['address', 'list']);
  for (const { address, type } of addresses) assert.ok(type !== 'unfinished', `An address is unfinished: ${address}.`);
  for (const { address, owner, type } of owners.current) {
    assert.ok(
      addresses.some((each) => each.address === address),
      `An address is in use and not listed: ${address}.`,
    );
    const account = listed.find(({ accountId }) => accountId === owner);
    assert.ok(account !== undefined || !owners.isAccount(owner), `An address leads to no account: ${address}.`);
    assert.ok(
      type !== 'primary' || account.address === address,
      `An account has two primary addresses: ${address} and ${account?.address}.`,
    );
  }
}

async function probeAddresses(office: Office, { run, owners }: State): Promise<Operation[]> {
  const probes = await Promise.all(owners.current.map(({ address }) => run.add('send', { address })));
  await office.rest();
  return probes;
}

function checkProbe(probe: Operation, holders: readonly string[], model: Model, { owners, cast }: State): void {
  const { args, error } = probe;
  const owner = owners.only(args.address, probe)!;
  if (error !== null) {
    // An alias whose targets have left refuses its mail, and a group that a directory creates takes none from outside.
    const hasLostTarget = [...model.readersOf(probe)].some(
      (each) => each !== owner && model.about(each, ...removals, 'removeGroup', 'removeAddress').length > 0,
    );
    const isOnPurpose =
      error.code === 'postingNotAllowed' ||
      (error.code === 'unknownRecipient' && hasLostTarget) ||
      error.code === 'aliasLoops';
    return assert.ok(
      isOnPurpose && !owners.isAccount(owner),
      `A listed address takes no mail: ${args.address}: ${error.code}.`,
    );
  }

  for (const link of model.routes.filter(
    ({ from, operation }) => from.includes(owner) && operation.kind !== 'forward',
  )) {
    const [member] = link.to as [string];
    const keepsMail = owners.isAccount(member) && !cast.includes(member) && model.about(member, 'forward').length === 0;
    if (!model.isIntact(link) || !keepsMail || waysBack.includes(link.operation.kind)) continue;
    assert.ok(holders.includes(member), `A member gets no mail: ${owners.describe(member)} of ${args.address}.`);
  }
}

/** A change that has succeeded stays, until a later step undoes it. */
function checkAccounts(
  history: readonly Operation[],
  listed: readonly any[],
  removed: readonly Mailbox[],
  model: Model,
  { owners, directories }: State,
): void {
  const stays = (accountId: string, kinds: string[], undoers: string[]): boolean =>
    model
      .certainlyAbout(accountId, ...kinds)
      .some(({ startedMs }) =>
        model.about(accountId, ...undoers).every(({ endedMs, error }) => endedMs <= startedMs && !isUncertain(error)),
      );

  for (const { accountId, address, state, displayName } of listed) {
    assert.ok(!stays(accountId, removals, waysBack), `A removed account is listed: ${address}.`);
    if (state !== 'active') continue;

    assert.ok(
      !stays(accountId, ['disable', 'offboard'], ['enable', 'restoreMailbox']),
      `A disabled account is active: ${address}.`,
    );
    const hasLeft = (directories.entries.ldap.get(displayName)?.state ?? 'active') !== 'active';
    assert.ok(
      !hasLeft || model.about(accountId, ...waysBack).length > 0,
      `A person has left the directory, and is active: ${address}.`,
    );
  }

  for (const { kind, effect, result, startedMs } of history) {
    if (kind !== 'add' || effect !== 'certain') continue;
    const { accountId, address } = result;
    const isOld = owners.addressesOf(accountId, { startedMs: 0, endedMs: startedMs }).length > 0;
    // A restored backup can hold a half-made account, which the next addition completes.
    const mayBeHalfMade = history.some(
      (each) =>
        each.kind === 'add' && each.args.address === address && each.isBeforeRestore && each.effect === 'possible',
    );
    assert.ok(!isOld || mayBeHalfMade, `A new owner has an old account: ${address}.`);
    const isKept = [...listed, ...removed].some((each) => each.accountId === accountId);
    assert.ok(isKept || model.about(accountId, 'purge', 'erase').length > 0, `An account is lost: ${address}.`);
  }
}

async function checkGrants(
  office: Office,
  listed: readonly Mailbox[],
  model: Model,
  { owners, cast }: State,
): Promise<void> {
  for (const { accountId: owner, mailboxId } of listed) {
    const grants = await query(adminContextOf(office), mailboxes.ref(mailboxId), { kind: 'grants' });
    const readers = grants
      .filter(({ rights, folders }) => [rights, ...folders.map(([, own]) => own)].join().includes('r'))
      .map(({ accountId }) => accountId)
      .filter((reader) => listed.some(({ accountId }) => accountId === reader));
    const links = model.grants.filter(({ from }) => from.includes(owner));
    const pair = (reader: string): string => `${owners.describe(reader)} and the mailbox of ${owners.describe(owner)}`;

    for (const reader of readers) {
      const isGranted = links.some((link) => link.to.includes(reader) && !model.hasEnded(link, office.world.nowMs));
      assert.ok(
        isGranted || (cast.includes(owner) && cast.includes(reader)),
        `The wrong person reads a mailbox: ${pair(reader)}.`,
      );
    }
    for (const { to } of links.filter((link) => link.operation.kind === 'grant' && model.isIntact(link)))
      assert.ok(readers.includes(to[0]!), `A grant is lost: ${pair(to[0]!)}.`);
  }
}

/** Returns the removed mailboxes that could not be brought back, because their address or domain is not free. */
async function recoverAll(
  removed: readonly any[],
  history: readonly Operation[],
  { run, owners }: State,
): Promise<Mailbox[]> {
  const left: Mailbox[] = [];
  for (const removal of removed) {
    const { address, mailboxId } = removal;
    const { error } = await run.add('undelete', { address, mailboxId, isSameOwner: true });
    if (error === null) continue;

    assert.ok(
      ['addressExists', 'noSuchDomain'].includes(error.code),
      `A removed account cannot be undeleted: ${address}: ${error.message}`,
    );
    left.push(removal);
  }

  const users = new Set(
    history.filter(({ kind }) => kind === 'deleteMail').flatMap((each) => owners.of(each.args.address, each)),
  );
  for (const { address, owner, type } of owners.current)
    if (type === 'primary' && users.has(owner)) await run.add('recoverMail', { address });
  return left;
}
