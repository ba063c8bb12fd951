/** Bugs that lose or leak a body in the object store. */
import type { Given } from '../plan.ts';
import type { Mutant } from './mutants.ts';

const given: Given = { nodes: 3, profile: 'tiering' };
const planner = 'runtime/tiering/planner.ts';
const shardTiering = 'runtime/tiering/shard-tiering.ts';
const unreadable = /has neither the bytes nor a location/;

export const tieringMutants: readonly Mutant[] = [
  {
    name: 'tiering: freed before the upload is committed',
    given,
    seenAs: unreadable,
    edits: [
      {
        file: 'runtime/store/body-locations.ts',
        find: 'if (!isCovered(store, hash, owner)) return true;',
        put: `if (!isCovered(store, hash, owner) && !(owner[1] === 'mailbox' &&
          store.range({ ...below(tieringKey(owner[0], 'upload')), limit: 1 }).length > 0)) return true;`,
      },
    ],
  },
  {
    name: 'tiering: deleted while referenced',
    given,
    seenAs: /which a location at .* names, was deleted/,
    edits: [{ file: shardTiering, find: "change.delete(['upload', name]);", put: '' }],
  },
  {
    name: 'tiering: a copy of the cluster sweeps the objects of its original',
    given,
    seenAs: /a copy of the cluster deleted/,
    edits: [
      {
        file: 'runtime/objects/tier/sweep.ts',
        find: 'if (orphans.length > 0 && !(await parts.isSoleOwner())) return deleted;',
        put: '',
      },
    ],
  },
  {
    name: 'tiering: an unknown heartbeat is taken for an own one',
    given,
    seenAs: /a copy of the cluster deleted/,
    edits: [
      {
        file: 'actors/operations/object-storage/object-owner.ts',
        find: 'return latest === undefined || number > latest.number ||',
        put: 'return latest !== undefined &&',
      },
    ],
  },
  {
    name: 'tiering: retired while referenced',
    given,
    seenAs: unreadable,
    edits: [{ file: planner, find: '!isReferenced && ', put: '' }],
  },
  {
    name: 'tiering: a reference that went during the upload is missed',
    given,
    seenAs: /the location of .* has no reference/,
    edits: [{ file: shardTiering, find: "change.put(['check', hash]);\n    change.count(", put: 'change.count(' }],
  },
  {
    name: 'tiering: a snapshot drops references to freed bodies',
    given,
    seenAs: /a reference to .* is missing|the location of .* has no reference/,
    edits: [
      { file: 'cluster/replication/snapshot/part-queue.ts', find: ' || isCovered(store, hash, owner)', put: '' },
      {
        file: 'cluster/replication/snapshot/part-queue.ts',
        find: 'if (isCovered(store, hash, owner))',
        put: 'if (false)',
      },
      {
        file: 'cluster/replication/snapshot/part-queue.ts',
        find: 'isCoveredKind(owner[1])',
        put: 'false',
      },
    ],
  },
];
