/**
 * Additions by every way compete for the last places of two domains, while accounts are removed, renamed and brought back.
 *
 * The limits of a.example never change, and only a rename from a restored backup passes them. Those of the other domain are set, lowered
 * and removed. At rest, the counts and the storage equal a recount, each free place can be taken, and mail is deferred exactly while
 * the storage is full.
 */
import assert from 'node:assert/strict';
import { deferringLimits, RecipientRouter } from '../../../../actors/delivery/routing/recipient-router.ts';
import { parseAddress } from '../../../../actors/mail/address.ts';
import { changeList } from '../../../../actors/directory/changes/protocol.ts';
import type { Identity } from '../../../../actors/directory/oidc/identity.ts';
import { query } from '../../../../actors/operations/calls/directory.ts';
import { createAccountOf } from '../../../../actors/people/sign-in/first-sign-in.ts';
import type { Dice } from '../../../../library/simulator/random.ts';
import { errorData, fallback } from '../../../../runtime/base/errors.ts';
import type { Office } from '../office.ts';
import type { Operation, Scenario, Step, StepKind } from '../scenario.ts';
import { checkCounts } from './accounts/counts.ts';
import { Directories } from './accounts/directories.ts';
import { adminContextOf } from './accounts/holdings.ts';
import { at, Owners, overlap } from './accounts/owners.ts';
import type { State } from './accounts/state.ts';
import { steps as accountSteps } from './accounts/steps.ts';

type Kind = StepKind<State>;

const fixed = 'a.example';
const changing = 'c.example';
const accountsMax = 6;
const aliasesMax = 3;
const storageBytesMax = 12_000;
const founders = [`cy@${fixed}`, `di@${fixed}`, `ed@${changing}`, `flo@${changing}`] as const;

const fresh = (dice: Dice, earlier: readonly Step[], prefix = 'p'): string =>
  `${prefix}${earlier.length}@${dice.chance(0.75) ? fixed : changing}`;
const addressesOf = (earlier: readonly Step[], ...kinds: string[]): string[] =>
  earlier.filter(({ kind }) => kinds.includes(kind)).map(({ args }) => args.other ?? args.address);
const person = (dice: Dice, earlier: readonly Step[]): string =>
  dice.pick([...founders, ...addressesOf(earlier, 'add', 'rename')]);

const drawNew: Kind['draw'] = (dice, earlier) => ({ address: fresh(dice, earlier) });
const drawPerson: Kind['draw'] = (dice, earlier) => ({ address: person(dice, earlier) });
const reused = (kind: string, draw: Kind['draw'], weight = 1): Kind => ({
  ...accountSteps[kind]!,
  draw,
  weight: () => weight,
});

const command = (draw: Kind['draw'], lineOf: (args: any) => string): Kind => ({
  draw,
  run: (office, { args, node }) => office.json(lineOf(args).split(' '), '', node),
});

/** A later entry with the same id is a rename, and replaces the alias. */
const drawEntry =
  (source: string): Kind['draw'] =>
  (dice, earlier) => {
    const common = { state: 'active', address: fresh(dice, earlier) };
    if (dice.chance(0.2)) return { ...common, id: `${source} group`, members: [] };
    return {
      ...common,
      id: `${source} ${dice.whole(1, 2)}`,
      ...(dice.chance(0.5) && { other: fresh(dice, earlier, 'q') }),
    };
  };

const send = (office: Office, address: string, number: number, sizeBytes: number, node?: string): Promise<string> => {
  const header = `From: customer@far.example\r\nSubject: Order\r\nMessage-ID: <${number}@far.example>\r\n\r\n`;
  return office.send('customer@far.example', [address], header + `${'x'.repeat(98)}\r\n`.repeat(sizeBytes / 100), node);
};

const steps: Readonly<Record<string, Kind>> = {
  add: reused('add', (dice, earlier) => ({ address: fresh(dice, earlier), isShared: dice.chance(0.3) }), 2),
  addRoom: command(drawNew, ({ address }) => `room add ${address}`),
  importAccounts: {
    draw: (dice, earlier) => ({ addresses: ['i', 'j', 'k'].map((prefix) => fresh(dice, earlier, prefix)) }),
    run(office, { args, node }) {
      const lines = args.addresses.map((address: string) => ({ address, displayName: '', passwordHash: null }));
      return office.call(
        'account-import',
        { accounts: lines.map((line: object) => ({ ...line, enabled: true })) },
        node,
      );
    },
  },
  signIn: {
    draw: drawNew,
    run(office, { args: { address }, node }) {
      const claims = { email: address, email_verified: true };
      const identity = { issuer: 'https://id.example', subject: address, claims } as unknown as Identity;
      const settings: Record<string, string> = {
        'oidc.createAccounts': `${fixed},${changing}`,
        'oidc.accounts': 'verified',
      };
      return office.on(node, (context) =>
        createAccountOf(context, identity, (key) => settings[key] ?? 'email', '192.0.2.1'),
      );
    },
  },
  ldap: reused('ldap', drawEntry('ldap'), 2),
  scim: reused('scim', drawEntry('scim'), 2),
  addAlias: reused(
    'addAlias',
    (dice, earlier) => ({ address: fresh(dice, earlier), other: [person(dice, earlier)] }),
    2,
  ),
  createGroup: command(drawNew, ({ address }) => `group create ${address}`),
  rename: reused('rename', (dice, earlier) => ({ address: person(dice, earlier), other: fresh(dice, earlier) }), 3),
  remove: reused('remove', drawPerson, 3),
  removeAddress: reused('removeAddress', (dice, earlier) => ({
    address: dice.pick([
      `help@${fixed}`,
      ...earlier.filter(({ kind }) => kind === 'addAlias').map(({ args }) => args.address),
    ]),
  })),
  undelete: reused('undelete', () => ({ isSameOwner: true }), 2),
  restoreMailbox: reused('restoreMailbox', (dice) => ({ address: dice.pick([...founders]), isSameOwner: true })),
  setLimits: {
    ...command(
      (dice) => ({
        options: dice.pick([
          '--accounts-max none --aliases-max none --storage-max none',
          '--accounts-max 1',
          '--accounts-max 4 --aliases-max 2',
          '--storage-max 3000',
          '--storage-max 1M',
        ]),
      }),
      ({ options }) => `domain set ${changing} ${options}`,
    ),
    weight: () => 2,
  },
  send: {
    draw: drawPerson,
    run: (office, { number, args, node }) => send(office, args.address, number, 4_000, node),
    weight: () => 3,
  },
  deleteMail: reused('deleteMail', drawPerson),
  archive: reused('archive', () => ({}), 0),
};

export const limits: Scenario<State> = {
  async open(office, run) {
    const owners = new Owners(office.world);
    await office.json(['set', 'mailbox.keepDeleted', '300d']);
    for (const domain of [fixed, changing]) await office.json(['domain', 'add', domain]);
    await office.json(['operator', 'add', 'provider', '--role', 'provisioner', '--without-password']);
    const { token } = await office.json(['operator', 'token', 'provider', '--expires', 'never']);

    // The limits come after the first addresses and mail, as in a cluster that an earlier release has filled.
    for (const address of founders) await office.json(['account', 'add', address, '--name', 'local']);
    await office.json(['address', 'add', `help@${fixed}`, '--to', founders[0]]);
    for (const [index, address] of founders.entries()) await send(office, address, 1_000 + index, 2_000);
    await office.call('domain-set', {
      domain: fixed,
      policy: {},
      limits: { accountsMax, aliasesMax, storageBytesMax },
    });

    const directories = new Directories(office, token);
    const sampled = { accountId: '', kinds: [] };
    return { run, owners, directories, sampled, cast: [], returns: new Map(), archive: null };
  },
  opening: [['archive', {}]],
  steps,
  eventShare: 0.25,

  async check(office, history, state) {
    const { owners } = state;
    checkNeverPassed(owners);
    const excess = await removeRemains(office, history, state);
    await office.pass(5_000);

    for (const domain of [fixed, changing]) await checkUse(office, domain, owners);
    const { use } = await office.call('domain-show', { domain: fixed });
    assert.ok(
      use.accounts <= accountsMax + excess.accounts && use.aliases <= aliasesMax + excess.aliases,
      `A limit is passed: ${JSON.stringify(use)}.`,
    );

    for (const domain of [fixed, changing]) await checkDeferral(office, domain);
    await fill(
      office,
      Math.max(0, accountsMax - use.accounts),
      'accountLimitReached',
      (address) => `account add ${address}`,
    );
    await fill(
      office,
      Math.max(0, aliasesMax - use.aliases),
      'aliasLimitReached',
      (address) => `address add x${address} --to x@far.example`,
    );
  },
};

/** During a rename an account has two primary addresses, or its new one is still an alias. So aliases are compared only in the sum. */
function checkNeverPassed(owners: Owners): void {
  const tenures = owners.all.filter(({ address }) => address.endsWith(`@${fixed}`));
  for (const { startedMs } of tenures) {
    const open = tenures.filter((each) => overlap(each, at(startedMs)) && each.endedMs > startedMs);
    const accounts = new Set(open.filter(({ type }) => type === 'primary').map(({ owner }) => owner));
    const names = open.map(({ address }) => address).join(' ');
    assert.ok(accounts.size <= accountsMax && open.length <= accountsMax + aliasesMax, `A limit is passed: ${names}.`);
  }
}

/**
 * An operator must finish or remove what a restored backup or an interrupted `mailbox restore` has left half made. Without one of those
 * two, nothing may be left.
 *
 * Returns by how much the limits may then be passed. A restored rename between domains holds no place, and is finished all the same.
 */
async function removeRemains(
  office: Office,
  history: readonly Operation[],
  { run, directories }: State,
): Promise<{ accounts: number; aliases: number }> {
  const excess = { accounts: 0, aliases: 0 };
  const needsOperator = history.some(
    ({ kind, effect, isBeforeRestore }) => effect === 'possible' && (isBeforeRestore || kind === 'restoreMailbox'),
  );
  if (!needsOperator) return excess;

  // An account of a directory cannot be removed by hand. The next sync or request of the provider finishes it.
  await directories.sync('n1');
  for (const id of directories.entries.scim.keys()) await run.add('scim', { id });

  for (const { id, state, names } of await query(adminContextOf(office), changeList, { kind: 'list' })) {
    if (state !== 'restored') continue;

    const renames = history.filter(
      ({ kind, args }) => kind === 'rename' && args.address === names[0] && names.includes(args.other),
    );
    for (const { args } of renames) {
      const result = await office.json(['account', 'rename', args.address, args.other]).catch(fallback(null));
      const [leaves, enters] = [args.address, args.other].map((address) => address.endsWith(`@${fixed}`));
      if (result?.renamed === true && leaves !== enters) excess[enters ? 'accounts' : 'aliases']++;
    }
    await office.call('change-cancel', { id }).catch(fallback(null, 'noSuchChange'));
  }
  const { accounts } = await office.call('account-list', { domain: null, after: null, limit: 100 });
  for (const { address, state } of accounts)
    if (state === 'unfinished') await office.json(['account', 'remove', address, '--yes']).catch(fallback(null));
  await office.json(['address', 'repair']);
  return excess;
}

async function checkUse(office: Office, domain: string, owners: Owners): Promise<void> {
  const { changes } = await office.call('change-list');
  assert.ok(changes.length === 0, `A change stays pending: ${changes[0]?.change}: ${changes[0]?.lastError?.text}`);

  const isLimited = await checkCounts(office, domain, owners);
  assert.ok(isLimited || domain !== fixed, 'The limits are lost.');
}

/** It only routes, because a message would change the use. */
async function checkDeferral(office: Office, domain: string): Promise<void> {
  const { limits: set, use } = await office.call('domain-show', { domain });
  const isFull = set?.storageBytesMax != null && use.storageBytes >= set.storageBytesMax;
  const { core, principal } = adminContextOf(office);
  const router = new RecipientRouter(core, deferringLimits, { principal }, null);

  for (const { address, type } of await office.json(['address', 'list', domain])) {
    if (type !== 'account' && type !== 'group') continue;

    const route = await router.route(parseAddress(address));
    const outcome = route.kind === 'refused' ? route.why : route.kind;
    assert.equal(outcome, isFull ? 'domainFull' : 'taken', `Mail is deferred wrongly: ${address} is ${outcome}.`);
  }
  if (isFull) office.world.count('full at the end');
}

/** Starts two additions more than there are places, at the same moment. */
async function fill(office: Office, places: number, code: string, lineOf: (address: string) => string): Promise<void> {
  const additions = Array.from({ length: places + 2 }, (_, index) =>
    office.json(lineOf(`last${index}@${fixed}`).split(' ')).then(
      () => 'added',
      (error: unknown) => errorData(error).code,
    ),
  );
  const outcomes = await Promise.all(additions);
  const added = outcomes.filter((outcome) => outcome === 'added').length;
  assert.ok(
    added >= places,
    `A place is leaked: ${places} are free, and the additions end with ${outcomes.join(' ')}.`,
  );
  assert.ok(added <= places, `A limit is passed: ${places} places are free, and ${added} additions succeed.`);
  assert.equal(outcomes.filter((outcome) => outcome === code).length, 2);
}
