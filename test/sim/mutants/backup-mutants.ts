/** Bugs in the cut that a backup reads. */
import type { Given } from '../plan.ts';
import type { Mutant } from './mutants.ts';

const given: Given = { nodes: 3, profile: 'backup' };
const images = 'runtime/actor/cut/before-images.ts';
const wrongMail = /is not restored|is restored (at|with)|a recount gives/;

export const backupMutants: readonly Mutant[] = [
  {
    name: 'backup drops a notice in flight',
    given,
    seenAs: /notice .* is lost|was accepted before the backup and is not restored/,
    edits: [{ file: 'runtime/actor/cut/cut-rows.ts', find: '  keyspace.outbox,\n', put: '' }],
  },
  {
    name: 'backup does not pause notices',
    given,
    seenAs: /is lost|was never sent|is not restored|probe \S+: notice/,
    edits: [{ file: 'runtime/actor/inbox.ts', find: 'this.#o.isPaused(state.shard)', put: 'false' }],
  },
  {
    name: 'backup has no before-image of a deleted row',
    given,
    seenAs: wrongMail,
    edits: [
      {
        file: images,
        find: 'for (const { key } of writeSet.rows) {',
        put: 'for (const { key } of writeSet.rows.filter(({ value }) => value !== null)) {',
      },
    ],
  },
  {
    name: 'backup forgets its before-images at a failover',
    given,
    seenAs: /differs from its mark|is not restored|is restored (at|with)|a recount gives/,
    edits: [
      {
        file: 'runtime/actor/cut/shard-cut.ts',
        find: 'if (state.isIncomplete === true)',
        put: "if (state.phase === 'open') this.append = (entry) => this.#o.log.append(this.shard.shard, entry);\nif (state.isIncomplete === true)",
      },
    ],
  },
  {
    name: 'backup trusts the changes that a new leader has seen',
    given,
    seenAs:
      /differs from its mark|is not restored|is restored (at|with)|a recount gives|is lost|was never sent|is missing/,
    edits: [
      { file: 'runtime/actor/cut/changed-keys.ts', find: 'first === -1 ||', put: 'this.#periods.length === 0 ||' },
    ],
  },
  {
    name: 'backup does not hold deleted bodies',
    given,
    seenAs: /references is missing/,
    edits: [{ file: images, find: 'holds.push(cutRows.hold(attempt, hash, true));', put: ';' }],
  },
];
