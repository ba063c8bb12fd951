/** Bugs that make the actions of a Sieve script happen more than once. */
import type { Given } from '../plan.ts';
import type { Mutant } from './mutants.ts';

const given: Given = { nodes: 3, profile: 'sieve' };

export const sieveMutants: readonly Mutant[] = [
  {
    name: 'sieve reply decided in the edge',
    given,
    seenAs: /"queued for sender.*" happened 2 times/,
    edits: [
      {
        file: 'actors/user-data/mailbox/filter/onward.ts',
        find: 'mark !== null && hasMark(turn, mark.key)',
        put: 'false',
      },
    ],
  },
  {
    name: 'sieve duplicate decided in the edge',
    given,
    seenAs: /"tidy has .* in INBOX" happened 2 times/,
    edits: [{ file: 'actors/user-data/mailbox/filter/apply.ts', find: 'hasMark(turn, ifDuplicate.key)', put: 'false' }],
  },
  {
    name: 'sieve resend not recognised without a copy',
    given,
    seenAs: /"away has .* in INBOX" happened/,
    edits: [
      {
        file: 'actors/user-data/mailbox/deliver.ts',
        find: 'rememberDelivery(box, recipient.fingerprint,',
        put: 'if (places.length > 0) rememberDelivery(box, recipient.fingerprint,',
      },
    ],
  },
];
