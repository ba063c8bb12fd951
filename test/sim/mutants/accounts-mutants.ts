/** Bugs that the scenario `accounts` of the simulated office must find. */
import type { ScenarioMutant } from './mutants.ts';

const scenario = 'accounts';

export const accountsMutants: readonly ScenarioMutant[] = [
  {
    name: 'accounts: a lease excludes no other change',
    scenario,
    seenAs: /is unfinished|leads to no account|is in use and not listed|two primary addresses/,
    edits: [
      {
        file: 'actors/directory/changes/changes.ts',
        find: 'const rivals = others.filter(overlapping(names));',
        put: 'const rivals = [];',
      },
    ],
  },
  {
    name: 'accounts: the cluster finishes no interrupted change',
    scenario,
    seenAs: /A change stays pending/,
    edits: [
      {
        file: 'actors/people/finishing/service.ts',
        find: "({ state }) => state === 'interrupted'",
        put: '() => false',
      },
    ],
  },
  {
    name: 'accounts: a holding does not return, although it declares so',
    scenario,
    seenAs: /A holding has not returned: \S+ lacks suppression/,
    edits: [
      {
        file: 'actors/people/life-cycle/walk-back.ts',
        find: 'const owner = await ownerOf();',
        put: "const owner = holding.kind === 'suppression' ? null : await ownerOf();",
      },
    ],
  },
  {
    name: 'accounts: --same-owner returns mail without its key',
    scenario,
    seenAs: /Encrypted mail cannot be opened/,
    edits: [
      {
        file: 'actors/people/life-cycle/walk-back.ts',
        find: 'const owner = await ownerOf();',
        put: "const owner = way === 'sameOwner' && holding.kind === 'pgpKeys' ? null : await ownerOf();",
      },
    ],
  },
  {
    name: 'accounts: a removal leaves the references to its address',
    scenario,
    seenAs: /The wrong person has a m/,
    edits: [
      {
        file: 'actors/people/account/account-lifecycle.ts',
        find: "notes.push(...(await followAddress(context, { from, to: parkedAddress(accountId, from), cause: 'remove' })));",
        put: ';',
      },
    ],
  },
  {
    name: 'accounts: --same-owner drops the first message',
    scenario,
    seenAs: /An accepted message is lost|An account lacks its message/,
    edits: [
      {
        file: 'actors/people/recovery/merge.ts',
        find: 'await mapBounded(missing,',
        put: 'await mapBounded(missing.slice(1),',
      },
    ],
  },
];
