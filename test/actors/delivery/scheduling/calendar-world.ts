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

export type Account = AccountFacts;
type Extras = Partial<Parameters<typeof saveItem>[1]> & { readonly uid?: string; readonly via?: SchedulingContext };

export async function openCalendarWorld() {
  const world = await FilterWorld.open();
  const { core } = world.admin.context;
  const bugs: unknown[] = [];
  const context: SchedulingContext = {
    ...world.admin.context,
    options,
    log: { ...silentLog, error: (fields: unknown) => void bugs.push(fields) },
  };
  after(async () => {
    await world.admin.stop();
    assert.deepEqual(bugs, []);
  });

  const collection = { type: 'calendar', name: 'default' } as const;
  const run = (line: string): Promise<unknown> => world.admin.json(line.split(' '));
  const person = async (): Promise<Account> => (await accountAt(context, await world.account()))!;
  const trio = (): Promise<[Account, Account, Account]> => Promise.all([person(), person(), person()]);
  const invite = (organiser: Account, ...guests: Account[]): string[] =>
    people(organiser.address, ...guests.map(({ address }) => address));
  const itemOf = async (who: Account, uid = 'm') => (await copyOf(context, who.mailboxId, uid))?.item;
  const textOf = async (who: Account, uid = 'm'): Promise<string> => unfold((await itemOf(who, uid))?.text ?? '');
  const agenda = async (who: Account, of = who, uid = 'm'): Promise<string[]> =>
    agendaOf(await textOf(who, uid), of.address);
  const mailCount = async (who: Account): Promise<number> => (await world.messages(who.address)).length;
  const homeOf = (who: Account) => core.query(collectionsOf(who.mailboxId), { kind: 'home', viewer: 'owner' }, options);
  const inboxCount = async (who: Account): Promise<number> =>
    (await homeOf(who)).collections.find(({ name }) => name === 'inbox')!.itemCount;
  const tasksOf = async (who: Account) =>
    (await core.query(collectionsOf(who.mailboxId), { kind: 'tasks' }, options)).filter(({ isTimed }) => !isTimed);
  const placeOf = async (who: Account, uid = 'm') =>
    ({
      owner: who.mailboxId,
      viewer: 'owner',
      collection,
      name: (await itemOf(who, uid))?.name ?? `${uid}.ics`,
    }) as const;

  const save = async (who: Account, events: Lines[], { uid = 'm', via = context, ...extras }: Extras = {}) =>
    saveItem(via, { ...(await placeOf(who, uid)), text: calendar(uid, ...events), ...extras });
  const append = async (who: Account, ...lines: string[]) =>
    save(who, [], { text: (await textOf(who)).replace('END:VEVENT', [...lines, 'END:VEVENT'].join('\r\n')) });
  const reply = async (who: Account, answer: string, address = who.address) =>
    save(who, [], { text: Meeting.of(await textOf(who)).map((part) => withAnswer(part, address, answer)).text });

  async function newRoom(policy: Partial<RoomPolicy> = {}): Promise<Account> {
    const room = await person();
    await core.ask(
      collectionDirectory,
      { kind: 'setRoom', room: { ...policy, accountId: room.accountId, domain: 'example.org' } },
      options,
    );
    return room;
  }

  async function share(owner: Account, user: Account, right: 'read' | 'write') {
    const grantee = `account:${user.accountId}` as const;
    await core.ask(
      collectionsOf(owner.mailboxId),
      { kind: 'grant', viewer: 'owner', collection, grantee, right },
      options,
    );
    return { viewer: { grantees: [grantee] }, userAddress: user.address };
  }

  return {
    world,
    core,
    context,
    collection,
    run,
    person,
    trio,
    invite,
    itemOf,
    textOf,
    agenda,
    mailCount,
    homeOf,
    inboxCount,
    tasksOf,
    placeOf,
    save,
    append,
    reply,
    newRoom,
    share,
  };
}
