/** Bugs that make `cluster status` name a wrong cause. */
import type { TestedMutant } from './mutants.ts';

const testFile = 'test/sim/connectivity/connectivity.test.ts';

export const statusMutants: readonly TestedMutant[] = [
  {
    name: 'status: believes only its own links',
    testFile,
    seenAs: /the wrong nodes are called down|a cause is not named|is not shown/,
    edits: [
      {
        file: 'cluster/admin/status/connectivity.ts',
        find: 'if (known.has(next) && !this.routes.has(next))',
        put: 'if (node === self.id)',
      },
    ],
  },
  {
    name: 'status: advises promote behind a closed port',
    testFile,
    seenAs: /promote is advised while nodes are known to run/,
    edits: [
      {
        file: 'cluster/admin/status/link-problems.ts',
        find: '!hasBeenMember || networkFix(facts) !== null',
        put: '!hasBeenMember',
      },
    ],
  },
];
