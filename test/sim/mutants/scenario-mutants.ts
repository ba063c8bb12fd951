/** Bugs that the scenarios of the simulated office must find with the seeds of the gate. */
import type { ScenarioMutant, TestedMutant } from './mutants.ts';

const testFile = 'test/sim/office/scenarios.test.ts';

export const scenarioMutants: readonly (TestedMutant | ScenarioMutant)[] = [
  {
    name: 'scenario: a post misses a member of its group',
    testFile,
    seenAs: /A reader has the wrong number of copies/,
    edits: [
      {
        file: 'actors/delivery/fan-out/batch.ts',
        find: "const unplanned = part.filter((each) => 'mailboxId' in each);",
        put: "const unplanned = part.filter((each) => 'mailboxId' in each).slice(1);",
      },
    ],
  },
  {
    name: 'scenario: an interrupted invitation is dropped',
    testFile,
    seenAs: /A guest sees other meetings than the organiser/,
    edits: [
      {
        file: 'actors/delivery/scheduling/run-tasks.ts',
        find: 'if (account !== null)\n',
        put: 'if (account !== null && attempts === 1)\n',
      },
    ],
  },
  {
    name: 'scenario: a new leader forgets a pause',
    scenario: 'pauses',
    seenAs: /A pause is lost|A paused actor ran/,
    edits: [
      {
        file: 'runtime/actor/control/pauses.ts',
        find: 'if (pause.isResumed) this.#startQueue(pause);',
        put: 'this.resume(state, pause.actor);',
      },
    ],
  },
  {
    name: 'scenario: a new leader forgets the notices that wait',
    scenario: 'pauses',
    seenAs: /Work ran the wrong number of times|A reader has the wrong number of copies/,
    edits: [{ file: 'runtime/actor/control/pauses.ts', find: 'pause.loadQueue();', put: '' }],
  },
];
