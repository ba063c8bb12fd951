/**
 * Organisers and guests edit meetings and series on the page and in CalDAV clients, with a group, rooms, outside people, and mail that
 * comes late or twice.
 *
 * At rest, all participants have the organiser's dates, the organiser has their answers, no room is booked twice, and no text has
 * reached the wrong person.
 */
import assert from 'node:assert/strict';
import type { AccountFacts } from '../../../../../actors/directory/account/protocol.ts';
import { correspondentDigest, correspondents } from '../../../../../actors/inbound/correspondents/protocol.ts';
import { accountAt } from '../../../../../actors/user-data/collection-access/people.ts';
import { collectionsOf } from '../../../../../actors/user-data/collections/protocol.ts';
import { Dice } from '../../../../../library/simulator/random.ts';
import type { Office } from '../../office.ts';
import type { Scenario, Step, StepKind } from '../../scenario.ts';
import { CalDav } from './caldav.ts';
import { accounts, ann, bob, isOutside, members, outsideGuest, outsideOrganiser, rooms, team } from './cast.ts';
import { Check, type Holding } from './check.ts';
import { clients } from './clients.ts';
import { addRemark, answer, answerMail, deleteOwnDate, messagesIn, setAlarm } from './guest.ts';
import { uidOf, write } from './icalendar.ts';
import { calendarFrom } from './itip.ts';
import { choosers, create, drawStart, organise } from './organiser.ts';
import { type Mail, options, Post, readMailbox } from './post.ts';
import { publicText, type State } from './state.ts';
import { type Choice, Turn } from './turn.ts';

type Via = Choice['via'];

const anyClient = Object.keys(clients) as Via[];
const anyWay: readonly Via[] = ['page', 'page', 'page', ...anyClient];
/** A series from here crosses the start of summer time. */
const firstDayMs = Date.UTC(2030, 2, 28);

const creationsIn = (earlier: readonly Step[]): Step[] => earlier.filter(({ kind }) => kind === 'create');

function drawChoice(dice: Dice, meeting: number, ways: readonly Via[]): Choice {
  return { meeting, via: dice.pick(ways), isRacing: dice.chance(0.25), isStale: dice.chance(0.25), luck: dice.word() };
}

/** Prefers the latest meeting. */
function drawCreation(dice: Dice, earlier: readonly Step[]): Pick<Step, 'number' | 'args'> {
  const all = creationsIn(earlier);
  return (dice.chance(0.5) ? all.at(-1) : dice.pick(all)) ?? { number: 0, args: { guests: [] } };
}

const creating: StepKind<State> = {
  weight: (earlier) => [2_000, 8, 3][creationsIn(earlier).length] ?? 0,
  draw(dice, earlier) {
    const organiser = dice.pick([ann, ann, ann, bob, outsideOrganiser, outsideOrganiser]);
    const people = dice.chance(0.4)
      ? [team]
      : dice.some(
          accounts.filter((each) => each !== organiser),
          dice.whole(1, 2),
        );
    const others = isOutside(organiser) ? [] : [outsideGuest, rooms[0]!].filter(() => dice.chance(0.6));
    const count = dice.chance(0.1) ? null : dice.whole(3, 5);
    const frequency = count === null ? 'weekly' : dice.pick(['daily', 'weekly']);
    return {
      ...drawChoice(dice, earlier.length + 1, anyWay),
      organiser,
      guests: [...people, ...others],
      repetition: dice.chance(0.8) ? { frequency, count } : null,
    };
  },
  run(office, step, state) {
    const { number, args } = step;
    const uid = `meeting-${number}`;
    const place = `Place ${number}`;
    state.families.set(number, {
      hasGroup: args.guests.includes(team),
      hasClientMail: false,
      lacksClientMail: false,
      organiser: args.organiser,
      place,
      uids: [uid],
      numbers: [],
      latest: Promise.resolve(),
    });
    return Turn.run(office, step, state, (turn) =>
      create(turn, { ...args, uid, place, title: publicText(number), startMs: drawStart(turn, firstDayMs) }),
    );
  },
};

const byOrganiser = (name: keyof typeof choosers, weight: number, ways = anyWay): [string, StepKind<State>] => [
  name,
  {
    weight: () => weight,
    draw: (dice, earlier) => drawChoice(dice, drawCreation(dice, earlier).number, ways),
    run: (office, step, state) => Turn.run(office, step, state, (turn) => organise(turn, choosers[name])),
  },
];

function byGuest(
  weight: number,
  work: (turn: Turn, guest: string) => Promise<void>,
  { ways = anyWay, mayBeOutside = false } = {},
): StepKind<State> {
  return {
    weight: () => weight,
    draw(dice, earlier) {
      const { number, args } = drawCreation(dice, earlier);
      const invited: string[] = args.guests.flatMap((each: string) => (each === team ? members : each));
      const able = [...accounts, ...(mayBeOutside ? [outsideGuest] : [])].filter((each) => each !== args.organiser);
      const likely = able.filter((each) => invited.includes(each));
      return {
        ...drawChoice(dice, number, ways),
        guest: dice.pick(likely.length > 0 && dice.chance(0.9) ? likely : able),
      };
    },
    run: (office, step, state) => Turn.run(office, step, state, (turn) => work(turn, step.args.guest)),
  };
}

function holdingOf(meetings: Holding['meetings'], mails: readonly Mail[], inbox: Holding['meetings'] = []): Holding {
  const texts = [...meetings, ...inbox].map((each) => write(each).replaceAll('\r\n ', ''));
  return {
    meetings,
    messages: mails.flatMap(({ message }) => message ?? []),
    text: [...texts, ...mails.map(({ text }) => text)].join('\n'),
  };
}

async function readHoldings(office: Office, { users, post, outsideVersions }: State): Promise<Map<string, Holding>> {
  const { context } = office.node();
  const holdings = new Map<string, Holding>();
  for (const [address, user] of users) {
    const tasks = await context.core.query(collectionsOf(user.mailboxId), { kind: 'tasks' }, options);
    assert.ok(tasks.length === 0, `Scheduling tasks still wait: ${address} has ${tasks.length}.`);

    const copies = await new CalDav(context, user).all();
    const within = (isInbox: boolean) =>
      copies.filter(({ path }) => path.startsWith('inbox/') === isInbox).map(({ calendar }) => calendar);
    holdings.set(address, holdingOf(within(false), await readMailbox(context, user), within(true)));
  }

  const mails = post.mailOf(outsideGuest);
  const uids = new Set(mails.flatMap(({ message }) => (message === null ? [] : uidOf(message))));
  const attended = [...uids].map((uid) => calendarFrom(messagesIn(mails, uid)));
  const organised = [...outsideVersions.values()].flatMap((versions) => versions.at(-1) ?? []);
  holdings.set(outsideGuest, holdingOf(attended, mails));
  holdings.set(outsideOrganiser, holdingOf(organised, post.mailOf(outsideOrganiser)));
  return holdings;
}

export const meetings: Scenario<State> = {
  async open(office) {
    for (const domain of ['a.example', 'b.example']) await office.json(['domain', 'add', domain]);
    for (const address of accounts) await office.json(['account', 'add', address]);
    for (const address of rooms) await office.json(['room', 'add', address]);
    await office.json(['group', 'create', team, ...members]);
    await office.json(['group', 'set', team, '--posting', 'anyone']);

    const { context } = office.node();
    const users = new Map<string, AccountFacts>();
    for (const address of [...accounts, ...rooms])
      users.set(address, (await accountAt({ ...context, options }, address))!);
    // An invitation by mail enters a calendar only if its owner has written to the organiser.
    for (const { mailboxId } of accounts.map((each) => users.get(each)!)) {
      const digests = [ann, bob, outsideOrganiser].map((each) => correspondentDigest(mailboxId, each));
      await context.core.ask(correspondents.ref(mailboxId), { kind: 'remember', digests }, options);
    }
    for (const organiser of [ann, bob]) await new CalDav(context, users.get(organiser)!).send('MKCALENDAR', 'other/');

    return {
      users,
      post: new Post(office, users),
      families: new Map(),
      organiserActs: [],
      guestActs: [],
      synced: new Map(),
      outsideVersions: new Map(),
      readCounts: new Map(),
      aheadMs: 0,
    };
  },

  steps: {
    create: creating,
    ...Object.fromEntries([
      byOrganiser('move', 3),
      byOrganiser('moveDate', 3),
      byOrganiser('retitle', 4),
      byOrganiser('retitleDate', 2),
      byOrganiser('changeGuests', 4),
      byOrganiser('changeRooms', 2),
      byOrganiser('changeGuestsOfDate', 2),
      byOrganiser('endSeries', 2),
      byOrganiser('extendSeries', 2),
      byOrganiser('splitSeries', 2),
      byOrganiser('deleteDate', 2),
      byOrganiser('resetDate', 2, anyClient),
      byOrganiser('cancel', 1),
      byOrganiser('deleteAndPutAgain', 2, ['page', 'thunderbird', 'thunderbird']),
    ]),
    answer: byGuest(8, (turn, guest) => answer(turn, guest, false), { mayBeOutside: true }),
    answerDate: byGuest(4, (turn, guest) => answer(turn, guest, true), { mayBeOutside: true }),
    answerMail: byGuest(3, answerMail, { ways: ['page', 'thunderbird'] }),
    deleteOwnDate: byGuest(3, deleteOwnDate),
    setAlarm: byGuest(3, setAlarm),
    addRemark: byGuest(3, addRemark, { ways: anyClient }),
    deliverLateMail: {
      weight: () => 3,
      draw: (dice) => ({ count: dice.whole(1, 4), luck: dice.word() }),
      run: (_, { args }, { post }) => post.catchUp(new Dice(`luck ${args.luck}`), args.count),
    },
  },
  eventShare: 0.15,
  nodesOf: (seed) => (seed % 7 === 0 ? 3 : 1),

  async check(office, history, state) {
    while (state.post.lateCount > 0) await state.post.catchUp(office.world.dice.split(`late ${office.world.nowMs}`));
    await office.rest();
    new Check(await readHoldings(office, state), history, state).run();
  },
};
