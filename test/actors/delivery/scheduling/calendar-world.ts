/** The real actors with people, rooms and their main calendars, for one test file. It fails the file if the code logs an error. */
import assert from 'node:assert/strict';
import { after } from 'node:test';
import { Meeting, withAnswer } from '../../../../actors/delivery/scheduling/meeting.ts';
import type { SchedulingContext } from '../../../../actors/delivery/scheduling/message.ts';
import { saveItem } from '../../../../actors/delivery/scheduling/save.ts';
import { copyOf } from '../../../../actors/delivery/scheduling/stored.ts';
import type { AccountFacts } from '../../../../actors/directory/account/protocol.ts';
import { collectionDirectory, type RoomPolicy } from '../../../../actors/directory/collection-directory/protocol.ts';
import { unfold } from '../../../../actors/mail/calendar/content-lines.ts';
import { accountAt } from '../../../../actors/user-data/collection-access/people.ts';
import { collectionsOf } from '../../../../actors/user-data/collections/protocol.ts';
import { silentLog } from '../../../support/bench-core.ts';
import { FilterWorld, options } from '../filter/filter-world.ts';
import { agendaOf, calendar, type Lines, people } from './meetings.ts';

export const world = await FilterWorld.open();
export const { core } = world.admin.context;
const bugs: unknown[] = [];
export const context: SchedulingContext = {
  ...world.admin.context,
  options,
  log: { ...silentLog, error: (fields: unknown) => void bugs.push(fields) },
};
after(async () => {
  await world.admin.stop();
  assert.deepEqual(bugs, []);
});

export type Account = AccountFacts;
type Extras = Partial<Parameters<typeof saveItem>[1]> & { readonly uid?: string; readonly via?: SchedulingContext };

export const collection = { type: 'calendar', name: 'default' } as const;
export const run = (line: string): Promise<unknown> => world.admin.json(line.split(' '));
export const person = async (): Promise<Account> => (await accountAt(context, await world.account()))!;
export const trio = (): Promise<[Account, Account, Account]> => Promise.all([person(), person(), person()]);
export const invite = (organiser: Account, ...guests: Account[]): string[] =>
  people(organiser.address, ...guests.map(({ address }) => address));
export const itemOf = async (who: Account, uid = 'm') => (await copyOf(context, who.mailboxId, uid))?.item;
export const textOf = async (who: Account, uid = 'm'): Promise<string> => unfold((await itemOf(who, uid))?.text ?? '');
export const agenda = async (who: Account, of = who, uid = 'm'): Promise<string[]> =>
  agendaOf(await textOf(who, uid), of.address);
export const mailCount = async (who: Account): Promise<number> => (await world.messages(who.address)).length;
export const homeOf = (who: Account) =>
  core.query(collectionsOf(who.mailboxId), { kind: 'home', viewer: 'owner' }, options);
export const inboxCount = async (who: Account): Promise<number> =>
  (await homeOf(who)).collections.find(({ name }) => name === 'inbox')!.itemCount;
export const tasksOf = async (who: Account) =>
  (await core.query(collectionsOf(who.mailboxId), { kind: 'tasks' }, options)).filter(({ isTimed }) => !isTimed);
export const placeOf = async (who: Account, uid = 'm') =>
  ({
    owner: who.mailboxId,
    viewer: 'owner',
    collection,
    name: (await itemOf(who, uid))?.name ?? `${uid}.ics`,
  }) as const;

export const save = async (who: Account, events: Lines[], { uid = 'm', via = context, ...extras }: Extras = {}) =>
  saveItem(via, { ...(await placeOf(who, uid)), text: calendar(uid, ...events), ...extras });
export const append = async (who: Account, ...lines: string[]) =>
  save(who, [], { text: (await textOf(who)).replace('END:VEVENT', [...lines, 'END:VEVENT'].join('\r\n')) });
export const reply = async (who: Account, answer: string, address = who.address) =>
  save(who, [], { text: Meeting.of(await textOf(who)).map((part) => withAnswer(part, address, answer)).text });

export async function newRoom(policy: Partial<RoomPolicy> = {}): Promise<Account> {
  const room = await person();
  await core.ask(
    collectionDirectory,
    { kind: 'setRoom', room: { ...policy, accountId: room.accountId, domain: 'example.org' } },
    options,
  );
  return room;
}

export async function share(owner: Account, user: Account, right: 'read' | 'write') {
  const grantee = `account:${user.accountId}` as const;
  await core.ask(
    collectionsOf(owner.mailboxId),
    { kind: 'grant', viewer: 'owner', collection, grantee, right },
    options,
  );
  return { viewer: { grantees: [grantee] }, userAddress: user.address };
}
