/** Bugs that make the actions of a Sieve script happen more than once, or leave a recipient without an outcome. */
import type { Given } from '../plan.ts';
import type { Mutant, TestedMutant } from './mutants.ts';

const given: Given = { nodes: 3, profile: 'sieve' };
const outcomeCheck = {
  testFile: 'test/actors/delivery/filter/outcomes.test.ts',
  seenAs: /a recipient has the wrong outcome/,
};

export const sieveMutants: readonly (Mutant | TestedMutant)[] = [
  {
    name: 'outcomes: only the first recipient of a mailbox filtered',
    ...outcomeCheck,
    edits: [
      {
        file: 'actors/delivery/routing/copies.ts',
        find: 'earlier?.includes(normalised)',
        put: 'earlier !== undefined',
      },
    ],
  },
  {
    name: 'outcomes: a rejection remembered as a delivery',
    ...outcomeCheck,
    edits: [{ file: 'actors/user-data/mailbox/deliver.ts', find: 'if (isFinal)', put: 'if (true)' }],
  },
  {
    name: 'outcomes: a resend stopped at the spool',
    ...outcomeCheck,
    edits: [{ file: 'actors/delivery/spool/spool.ts', find: ' && recipient.fingerprint === null', put: '' }],
  },
  {
    name: 'outcomes: a copy for each recipient of a mailbox',
    ...outcomeCheck,
    seenAs: /a message is lost or doubled/,
    edits: [{ file: 'actors/user-data/mailbox/deliver.ts', find: 'copies.set(folder.id, copy);', put: '' }],
  },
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
    edits: [
      {
        file: 'actors/user-data/mailbox/filter/apply.ts',
        find: 'hasMark(turn, ifDuplicate.key, fingerprint)',
        put: 'false',
      },
    ],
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
