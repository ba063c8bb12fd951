/** Bugs in how the nodes that are left go on without the others. */
import type { Given } from '../plan.ts';
import type { Mutant } from './mutants.ts';

const given: Given = { nodes: null, profile: 'promotion' };

export const promotionMutants: readonly Mutant[] = [
  {
    name: 'promotion from the worse copy',
    given,
    seenAs: /was accepted, .* and is not there/,
    edits: [
      {
        file: 'cluster/admin/quorum-recovery/division.ts',
        find: 'if (isNewer(other.last, one.last)) return false;',
        put: 'return isNewer(other.last, one.last);',
      },
    ],
  },
  {
    name: 'promotion prepared in memory only',
    given,
    seenAs: /belongs to a newer generation/,
    edits: [
      { file: 'cluster/admin/quorum-recovery/agreement.ts', find: 'await this.#o.write(this.#prepared);', put: '' },
    ],
  },
  {
    name: 'promotion noted as done before it is',
    given,
    seenAs: /not done|was given twice/,
    edits: [
      {
        file: 'cluster/admin/quorum-recovery/promotion-coordinator.ts',
        find: 'const standing = {',
        put: 'await files.writeMembers(identity());\n    const standing = {',
      },
    ],
  },
  {
    name: 'promotion without mending channels',
    given,
    seenAs: /has work|notice from shard/,
    edits: [{ file: 'cluster/admin/quorum-recovery/apply-promotion.ts', find: 'await commit(channels());', put: '' }],
  },
];
