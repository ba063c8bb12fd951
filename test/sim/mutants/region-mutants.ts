/** Bugs that make `copies.durability = regions` acknowledge what only one region has. */
import type { Given } from '../plan.ts';
import type { Mutant } from './mutants.ts';

const faults: Given = { nodes: 3, profile: 'regions' };
const loss: Given = { nodes: 3, profile: 'regionLoss' };
const acceptedTooEarly = /was accepted while only one region had it/;
const lostWithRegion = /was accepted, with durability regions, and is not there/;

export const regionMutants: readonly Mutant[] = [
  {
    name: 'regions: durability ignored',
    given: loss,
    seenAs: lostWithRegion,
    edits: [{ file: 'cluster/placement/durability-rule.ts', find: "map.durability !== 'regions'", put: 'true' }],
  },
  {
    name: 'regions: witness counted as a replica',
    given: faults,
    seenAs: acceptedTooEarly,
    edits: [{ file: 'cluster/raft/regions.ts', find: 'isVoter && !isWitness', put: 'isVoter' }],
  },
  {
    name: 'regions: two replicas in one region are enough',
    given: faults,
    seenAs: acceptedTooEarly,
    edits: [{ file: 'cluster/raft/regions.ts', find: 'region === null || region === first', put: 'region === null' }],
  },
  {
    name: 'regions: answer not held back',
    given: loss,
    seenAs: lostWithRegion,
    edits: [{ file: 'runtime/actor/engine.ts', find: 'settleWhenConfirmed(durability, shard, settle)', put: 'settle' }],
  },
  {
    name: 'regions: notice acknowledged by a majority',
    given: { nodes: 4, profile: 'regionLoss' },
    seenAs: lostWithRegion,
    edits: [{ file: 'runtime/actor/durability.ts', find: 'gate?.isOn !== true', put: 'true' }],
  },
];
