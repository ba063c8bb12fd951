/** Bugs that the scenario `meetings` of the simulated office must find. */
import type { ScenarioMutant } from './mutants.ts';

const scenario = 'meetings';

export const meetingsMutants: readonly ScenarioMutant[] = [
  {
    name: 'meetings: late mail replaces a newer version',
    scenario,
    seenAs: /A guest sees other meetings than the organiser/,
    edits: [
      {
        file: 'actors/delivery/scheduling/apply.ts',
        find: 'if (!isDirect && isOutdated(stored, versions, arrival, key, part)) return false;',
        put: ';',
      },
    ],
  },
  {
    name: "meetings: a reply has the guest's own title",
    scenario,
    seenAs: /Private text has reached another person/,
    edits: [
      {
        file: 'actors/delivery/scheduling/plan.ts',
        find: 'const after = organisedOf(saved);',
        put: 'const after = saved;',
      },
    ],
  },
  {
    name: "meetings: an update brings back a guest's deleted date",
    scenario,
    seenAs: /A deleted date has come back/,
    edits: [
      {
        file: 'actors/delivery/scheduling/apply.ts',
        find: 'return new Map([...deletedDatesOf(stored)].filter(stays));',
        put: 'return new Map();',
      },
    ],
  },
  {
    name: 'meetings: a room overlooks its other bookings',
    scenario,
    seenAs: /A room is booked twice/,
    edits: [
      {
        file: 'actors/delivery/scheduling/rooms.ts',
        find: 'return { clashes: [...clashes.values()], ifState: state };',
        put: 'return { clashes: [], ifState: state };',
      },
    ],
  },
  {
    name: "meetings: a group's mail reaches a removed member",
    scenario,
    seenAs: /A removed guest has got later text/,
    edits: [
      {
        file: 'actors/delivery/scheduling/imip/send.ts',
        find: 'hasGroups(routed) ? (mailing.leftOut ?? []) : []',
        put: '[]',
      },
    ],
  },
  {
    name: 'meetings: a longer series loses all its answers',
    scenario,
    seenAs: /An answer no longer stands/,
    edits: [
      {
        file: 'actors/delivery/scheduling/revise.ts',
        find: 'if (!hasNewDate(stored, sent) && reinstatedKeys(stored, sent).length === 0) return sent;',
        put: 'if (reinstatedKeys(stored, sent).length === 0) return sent;',
      },
    ],
  },
];
