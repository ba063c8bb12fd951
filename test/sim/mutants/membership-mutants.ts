/** Bugs in how nodes leave the cluster, and in what becomes of their copies. */
import type { Mutant } from './mutants.ts';

export const membershipMutants: readonly Mutant[] = [
  {
    name: 'purge before commit',
    given: { nodes: 4 },
    seenAs: /has purged its copy, and nobody had committed/,
    edits: [
      {
        file: 'cluster/replication/recovery/replica-purger.ts',
        find: '!raft.serves || raft.isChanging || group',
        put: '!raft.serves || group',
      },
    ],
  },
  {
    name: 'gone with its copies',
    given: { nodes: 5 },
    seenAs: /has left, and shard \d+ counts on it/,
    edits: [
      {
        file: 'cluster/placement/departure.ts',
        find: 'this.#isOff = this.#o.status().every((group) => this.#isOut(group));',
        put: 'this.#isOff = true;',
      },
    ],
  },
  {
    // What the map said up to 3 s ago is worked towards: copies go to who is removed meanwhile, and nobody looks again.
    name: 'mover racing a removal',
    given: { nodes: 5 },
    seenAs: /has left, and shard \d+ counts on it|should have/,
    edits: [
      {
        file: 'cluster/placement/mover.ts',
        find: 'const goals = desired();\n    if (goals === null) return;\n    const groups = host.status();',
        put:
          'const seen = this as unknown as { goals?: ReturnType<typeof desired>; seenMs?: number };\n' +
          '    if (seen.goals == null || seen.seenMs! + 3000 <= clock.monotonicMs()) Object.assign(seen, { goals: desired(), seenMs: clock.monotonicMs() });\n' +
          '    const goals = seen.goals ?? null;\n    if (goals === null) return;\n    const groups = host.status();',
      },
    ],
  },
  {
    // A node that is silent is neither added nor removed; one that the map gives up is silent for ever.
    name: 'repair deadlock on a suspect dead node',
    given: { nodes: 5 },
    seenAs: /not done|should have/,
    edits: [
      {
        file: 'cluster/placement/next-move.ts',
        find: 'return desired.isGone(node) || (desired.isKnown(node) && nodes.isAlive(node));',
        put: 'return desired.isKnown(node) && nodes.isAlive(node);',
      },
    ],
  },
  {
    name: 'learner counted as voter',
    given: { nodes: 4 },
    seenAs:
      /accepted and is not there|is committed already|begins to serve at|promised and did not happen|is not any more|never truncated|is not the same on|which of .* only .* acked/,
    edits: [
      {
        file: 'cluster/raft/commit.ts',
        find: 'for (const other of group.others) if (other.isVoter && other.counts >= index) count++;',
        put: 'for (const other of group.others) if (other.counts >= index) count++;',
      },
    ],
  },
  {
    name: 'a new row before all can read it',
    given: { nodes: null },
    seenAs: /lies in a slot/,
    edits: [
      {
        file: 'cluster/cluster.ts',
        find: 'isOn(this.membership.map, feature.dedupSlots)',
        put: '(this.membership.map?.nodes.some(({ started }) => started?.features?.includes(feature.dedupSlots)) ?? false)',
      },
    ],
  },
];
