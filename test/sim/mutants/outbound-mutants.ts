/** Bugs in the dot record, in fencing, and in the handling of late results. */
import type { Given } from '../plan.ts';
import type { Mutant } from './mutants.ts';

const given: Given = { nodes: 3 };
const fence = 'actors/delivery/delivery-domain/fence.ts';
const results = 'actors/delivery/delivery-domain/results.ts';
const notInDoubt = /outbound: .* was not in doubt/;
const afterResult = /outbound: .* after the result/;

export const outboundMutants: readonly Mutant[] = [
  {
    name: 'dot allowed without a record',
    given,
    seenAs: notInDoubt,
    edits: [{ file: fence, find: "dot: 'recorded'", put: "dot: 'unsent'" }],
  },
  {
    name: 'dot allowed for a fenced attempt',
    given,
    seenAs: /outbound: .* (was not in doubt|after the result)/,
    edits: [
      {
        file: fence,
        find: 'attemptId || row.isStopping === true) return { go: false };',
        put: 'attemptId) return { go: true };\nif (row.isStopping === true) return { go: false };',
      },
    ],
  },
  {
    name: 'dot of an older courier taken for unsent',
    given,
    seenAs: notInDoubt,
    edits: [{ file: fence, find: "state.attempt?.dot === 'unsent'", put: "state.attempt?.dot !== 'recorded'" }],
  },
  {
    name: 'late result ignored while in doubt',
    given,
    seenAs: afterResult,
    edits: [{ file: results, find: 'else endAttempt(queue,', put: 'else if (wasInHand) endAttempt(queue,' }],
  },
  {
    name: 'late result ignored once the retry has begun',
    given,
    seenAs: afterResult,
    edits: [{ file: results, find: 'item.state.doubted?.includes(result.attemptId) === true', put: 'false' }],
  },
];
