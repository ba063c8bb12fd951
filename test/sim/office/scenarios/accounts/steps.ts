/** The steps of the scenario `accounts`. Each has its main address in `address`, and a second one in `other`. */
import { mailboxRecoveryCli } from '../../../../../actors/admin/recover/recovery-cli.ts';
import { restoreFrom } from '../../../../../actors/admin/recover/mailbox/restore.ts';
import type { Dice } from '../../../../../library/simulator/random.ts';
import { refused } from '../../../../../runtime/base/errors.ts';
import type { CliRow } from '../../../../../runtime/cli/cli-row.ts';
import { type JmapUser, NoMailbox } from '../../../../support/jmap-user.ts';
import type { Office } from '../../office.ts';
import type { Step, StepKind } from '../../scenario.ts';
import { call, eventsOf, timeOn } from '../meetings/page.ts';
import type { Source } from './directories.ts';
import { drawAddress, guess, spareDomain, type Use, vacant } from './draw.ts';
import { at } from './owners.ts';
import type { State } from './state.ts';

type Kind = StepKind<State>;
type Draw = Kind['draw'];

export const sender = 'customer@far.example';
/** The subject of a message or the title of a meeting. */
export const secretOf = (number: number): string => `Secret ${number}.`;

const person: readonly Use[] = ['local', 'managed'];
const taken: readonly Use[] = [...person, 'alias', 'group'];

const stepsOf = (earlier: readonly Step[], kind: string): Step[] => earlier.filter((step) => step.kind === kind);

const one =
  (uses: readonly Use[], more = (_dice: Dice): object => ({})): Draw =>
  (dice, earlier) => ({ address: drawAddress(dice, earlier, ...uses), ...more(dice) });
const pair =
  (uses: readonly Use[], others: readonly Use[], more = (_dice: Dice): object => ({})): Draw =>
  (dice, earlier) => ({ ...one(uses)(dice, earlier), other: drawAddress(dice, earlier, ...others), ...more(dice) });
/** Repeats the arguments of an earlier step of this kind, or those that fit the opening. */
const like =
  (kind: string, opening: object): Draw =>
  (dice, earlier) =>
    dice.pick([opening, ...stepsOf(earlier, kind).map(({ args }) => args)]);
const either =
  (first: Draw, second: Draw): Draw =>
  (dice, earlier) =>
    (dice.chance(0.5) ? first : second)(dice, earlier);
const fixed =
  (args: object): Draw =>
  () =>
    args;

const sameOwner = (dice: Dice): object => ({ isSameOwner: dice.chance(0.6) });
const localGroup = (dice: Dice): object => (dice.chance(0.7) ? { address: 'sales@a.example' } : {});
const writer = { address: 'cy@a.example' };

const command = (draw: Draw, lineOf: (args: any) => string): Kind => ({
  draw,
  run: (office, { args, node }) => office.json(lineOf(args).trim().split(' '), '', node),
});

/** Runs JMAP methods, if the address leads to an account that can log in. */
async function asUser<Value>(
  office: Office,
  { args, node }: Step,
  work: (user: JmapUser) => Promise<Value>,
): Promise<Value> {
  const noLogin = refused('noLogin', `${args.address} cannot log in.`);
  try {
    return await office.jmap(
      args.address,
      (user) => (user.caller.facts.enabled ? work(user) : Promise.reject(noLogin)),
      node,
    );
  } catch (error) {
    throw error instanceof NoMailbox ? noLogin : error;
  }
}

const changeMeetings = (changeOf: (step: Step) => object): Kind => ({
  draw: like('invite', writer),
  run: (office, step) =>
    asUser(office, step, async (user) => {
      const events = (await eventsOf(user)).filter((event) => event != null);
      if (events.length === 0) throw refused('noSuchMeeting', `${step.args.address} has no meeting.`);
      for (const { ref } of events) await call(user, 'Event/set', { ref, scope: 'all', ...changeOf(step) });
    }),
});

function drawEntry(source: Source, dice: Dice, earlier: readonly Step[]): object {
  const [founder, hire] = [`${source} 1`, `${source} 2`];
  const address = drawAddress(dice, earlier, ...vacant, ...(dice.chance(0.3) ? taken : []));
  return dice.pick([
    { id: founder, state: dice.pick(['active', 'disabled', 'deleted']) },
    { id: founder, state: 'deleted' },
    { id: founder, state: 'active', address },
    { id: founder, other: address },
    { id: hire, state: 'active', address: source === 'ldap' ? 'lu@a.example' : 'sam@a.example' },
    { id: hire, state: 'active', address },
    {
      id: `${source} group`,
      state: dice.pick(['active', 'active', 'deleted']),
      members: dice.some([founder, hire], dice.whole(1, 2)),
    },
    { id: `${source} group`, state: 'active', address },
  ]);
}

const directory = (source: Source): Kind => ({
  draw: (dice, earlier) => drawEntry(source, dice, earlier),
  run: (_office, { args, node }, { directories }) => directories.publish(source, args, node),
});

const restoreCommand = mailboxRecoveryCli.find(({ name }) => name === 'mailbox restore')!;

const kinds: Readonly<Record<string, Kind>> = {
  send: {
    draw: one(taken),
    run(office, { number, node, args: { address } }) {
      const text = `From: ${sender}\r\nSubject: ${secretOf(number)}\r\nMessage-ID: <${number}@far.example>\r\n\r\nHello\r\n`;
      return office.send(sender, [address], text, node);
    },
  },

  add: command(
    one(vacant, (dice) => ({ isShared: dice.chance(0.2) })),
    ({ address, isShared }) => `${isShared ? 'shared create' : 'account add'} ${address} --name local`,
  ),
  rename: command(pair(['local'], vacant), ({ address, other }) => `account rename ${address} ${other}`),
  remove: command(
    either(one(['local']), either(one(['local']), one(person))),
    ({ address }) => `${address.startsWith('desk') ? 'shared' : 'account'} remove ${address} --yes`,
  ),
  purge: command(one(['local']), ({ address }) => `account remove ${address} --purge --yes`),
  erase: command(one(['removed']), ({ address }) => `mailbox purge-deleted ${address} --removed`),
  disable: command(one(person), ({ address }) => `account disable ${address}`),
  enable: command(one(person), ({ address }) => `account enable ${address}`),
  secure: command(one(person), ({ address }) => `account secure ${address} --yes`),
  offboard: command(
    either(one(person), pair(person, person)),
    ({ address, other }) => `account offboard ${address} --yes ${other ? `--hand-to ${other}` : ''}`,
  ),

  addAlias: command(
    (dice, earlier) => ({
      address: drawAddress(dice, earlier, ...vacant),
      other: Array.from({ length: dice.whole(1, 2) }, () => drawAddress(dice, earlier, ...taken)),
    }),
    ({ address, other }) => `address add ${address} --to ${other.join(' ')}`,
  ),
  removeAddress: command(one(['alias']), ({ address }) => `address remove ${address}`),
  forward: command(
    pair(person, taken, (dice) => ({
      keeps: dice.chance(0.5),
      ...(dice.chance(0.2) && { other: 'home@far.example' }),
    })),
    ({ address, other, keeps }) => `account set ${address} --forward ${other} ${keeps ? '--keep' : ''}`,
  ),
  grant: command(pair(['local'], person), ({ address, other }) => `shared grant ${address} ${other} read`),
  revoke: command(
    like('grant', { address: 'desk@a.example', other: 'cy@a.example' }),
    ({ address, other }) => `shared revoke ${address} ${other}`,
  ),

  createGroup: command(
    pair([...vacant, 'alias'], person),
    ({ address, other }) => `group create ${address} ${other} --posting anyone`,
  ),
  join: command(pair(['group'], person, localGroup), ({ address, other }) => `group add-member ${address} ${other}`),
  leave: command(
    like('join', { address: 'sales@a.example', other: 'di@a.example' }),
    ({ address, other }) => `group remove-member ${address} ${other}`,
  ),
  removeGroup: command(one(['group'], localGroup), ({ address }) => `group remove ${address}`),
  addDomain: command(fixed({}), () => `domain add ${spareDomain}`),
  // The next step often takes the address.
  removeDomain: command(fixed({ other: `flo@${spareDomain}` }), () => `domain remove ${spareDomain}`),

  ldap: directory('ldap'),
  scim: directory('scim'),

  invite: {
    draw: pair(['local'], person),
    run(office, step) {
      const fields = { title: secretOf(step.number), time: timeOn(10), guests: [{ email: step.args.other, name: '' }] };
      const creation = { action: 'create', collectionId: 'default', uid: `meeting-${step.number}`, fields };
      return asUser(office, step, (user) => call(user, 'Event/set', creation));
    },
  },
  moveMeetings: changeMeetings(({ number }) => ({ action: 'update', base: {}, fields: { place: `Room ${number}` } })),
  deleteMeetings: changeMeetings(() => ({ action: 'remove' })),
  deleteMail: {
    draw: one(['local']),
    run: (office, step) =>
      asUser(office, step, async (user) =>
        call(user, 'Email/set', { destroy: (await call(user, 'Email/query', {})).ids }),
      ),
  },

  recoverMeetings: command(
    like('deleteMeetings', writer),
    ({ address }) => `calendar undelete ${address} --since 300d`,
  ),
  recoverMail: command(like('deleteMail', writer), ({ address }) => `mailbox undelete ${address}`),
  /** Takes the last removal, unless `mailboxId` names one. */
  undelete: {
    draw: sameOwner,
    async run(office, { number, node, args: { isSameOwner, mailboxId, repeats } }, { returns }) {
      const { accounts } = await office.call('account-list-removed', {}, node);
      const wanted = mailboxId ?? returns.get(repeats)?.mailboxId ?? accounts[0]?.mailboxId;
      const removal = accounts.find((each: any) => each.mailboxId === wanted);
      if (removal === undefined) throw refused('noRemovedAccount', 'No removed account is kept.');

      const { address } = removal;
      returns.set(number, { accountIds: [removal.accountId], addresses: [address], mailboxId: wanted });
      const options = ['--mailbox', removal.mailboxId, '--enable', ...(isSameOwner ? ['--same-owner'] : [])];
      return await office.json(['account', 'undelete', address, ...options], '', node);
    },
  },
  restoreMailbox: {
    draw: (dice, earlier) => ({
      ...either(like('purge', writer), one(['removed', 'purged']))(dice, earlier),
      ...sameOwner(dice),
    }),
    async run(office, { number, node, args: { address, isSameOwner, repeats } }, { run, archive, owners, returns }) {
      const backup = returns.get(repeats)?.backup ?? run.backup ?? archive!;
      const now = at(office.world.nowMs);
      // An alias that is newer than the backup names the primary address of its account.
      const named =
        owners.of(address, backup).length > 0
          ? [address]
          : owners.of(address, now).flatMap((id) => owners.addressesOf(id, now, 'primary'));
      const accountIds = returns.get(repeats)?.accountIds ?? named.flatMap((each) => owners.of(each, backup));
      returns.set(number, {
        accountIds,
        addresses: accountIds.flatMap((id) => owners.addressesOf(id, backup, 'primary')),
        backup,
      });

      const row: CliRow = { ...restoreCommand, run: (cli, input) => restoreFrom(cli, input, backup.reader) };
      return await office.json(
        ['mailbox', 'restore', address, '--enable', ...(isSameOwner ? ['--same-owner'] : [])],
        '',
        node,
        row,
      );
    },
  },

  archive: {
    draw: fixed({}),
    async run(office, _step, state) {
      await office.rest();
      const startedMs = office.world.nowMs;
      state.archive = { reader: await office.backUp(), startedMs, endedMs: office.world.nowMs };
    },
  },
  openGroup: command(fixed({}), ({ address }) => `group set ${address} --posting anyone`),
};

/** The other kinds have 2. Those with 0 are only for the opening. */
const weights: Readonly<Record<string, (earlier: readonly Step[]) => number>> = {
  send: () => 7,
  add: (earlier) => (guess(earlier, 'removed', 'purged').length > 0 ? 10 : 2),
  rename: () => 5,
  remove: () => 10,
  ldap: () => 5,
  scim: () => 5,
  join: () => 4,
  invite: () => 4,
  deleteMeetings: () => 3,
  removeAddress: (earlier) => (guess(earlier, 'alias').length > 0 ? 4 : 1),
  undelete: (earlier) => (stepsOf(earlier, 'remove').length > 0 ? 10 : 1),
  restoreMailbox: (earlier) => (guess(earlier, 'removed', 'purged').length > 0 ? 7 : 1),
  archive: () => 0,
  openGroup: () => 0,
};

export const steps: Readonly<Record<string, Kind>> = Object.fromEntries(
  Object.entries(kinds).map(([name, kind]) => [name, { ...kind, weight: weights[name] ?? (() => 2) }]),
);
