/** Bugs in the replay of workflows, which the seeds of the order workflow and of the collector must find. */
import type { TestedMutant } from './mutants.ts';

const testFile = 'test/library/workflows/simulation.test.ts';
const execution = 'library/workflows/execution.ts';

export const workflowMutants: readonly TestedMutant[] = [
  {
    name: 'workflow: a replay starts the recorded operations again',
    testFile,
    seenAs: /Seed \d+ failed/,
    edits: [
      {
        file: 'library/workflows/run-actor.ts',
        find: 'const hasUnseen = head.seen < head.next;',
        put: `const hasUnseen = head.seen < head.next;
          for (const { operations = [] } of from === head.first ? events : [])
            for (const { type, name } of operations) if (type === 'step') this.#turn.effect(name, 500);`,
      },
    ],
  },
  {
    name: 'workflow: a cancellation does not wait for the step in flight',
    testFile,
    seenAs: /is cancelled runCancelled, but the services did/,
    edits: [{ file: execution, find: 'this.#pending.values().every(isWait)', put: 'true' }],
  },
  {
    name: 'workflow: continueWith drops the signals that wait',
    testFile,
    seenAs: /✖ races replay alike|not ok \d+ - races replay alike/,
    edits: [{ file: execution, find: 'const kept = [...this.#signals, ', put: 'const kept = [' }],
  },
  {
    name: 'workflow: a replay does not compare inputs',
    testFile,
    seenAs: /Missing expected rejection/,
    edits: [{ file: execution, find: 'begun.digest === recorded.digest', put: 'true' }],
  },
];
