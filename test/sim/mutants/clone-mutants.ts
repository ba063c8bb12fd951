/** Bugs that let a copied disk into its original's cluster. */
import type { TestedMutant } from './mutants.ts';

const inGuard = (name: string, seenAs: RegExp, find: string, put: string): TestedMutant => ({
  name: `clones: ${name}`,
  testFile: 'test/sim/clones/clones.test.ts',
  seenAs,
  edits: [{ file: 'cluster/mesh/twin-guard.ts', find, put }],
});

export const cloneMutants: readonly TestedMutant[] = [
  inGuard('a newer process replaces a link', /a clone is linked/, 'if (link !== null && (', 'if (false && ('),
  inGuard(
    'the original gets no head start',
    /a clone is linked/,
    'const headStartMs = 3_000;',
    'const headStartMs = 0;',
  ),
  inGuard('the verdict is not passed on', /runs beside its original/, "this.#send(from, ['copy', nonce]);", 'return;'),
];
