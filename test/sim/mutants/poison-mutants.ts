/** Bugs in the containment of a turn that never ends. */
import type { TestedMutant } from './mutants.ts';

const testFile = 'test/sim/poison/poison.test.ts';

export const poisonMutants: readonly TestedMutant[] = [
  {
    name: 'poison: a kill from outside counts against a notice',
    testFile,
    seenAs: /dead letter: number to probe/,
    edits: [
      {
        file: 'runtime/actor/turn-guard.ts',
        find: 'this.#newStrike(during)',
        put: 'this.#newStrike({ ...during, isProven: true })',
      },
    ],
  },
  {
    name: 'poison: each node counts only its own attempts',
    testFile,
    seenAs: /too many attempts/,
    edits: [{ file: 'cluster/rpc/strike-sharing.ts', find: 'strikes.isEmpty ||', put: 'true ||' }],
  },
];
