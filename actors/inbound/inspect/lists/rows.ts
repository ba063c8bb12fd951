/** The rows of the allow lists in the inspector table. `edge/smtp/blocks.ts` applies the block lists. */
import { invariant } from '../../../../runtime/base/invariant.ts';
import type { InspectorRow } from '../inspector-row.ts';

const rowOf = (name: 'listedClients' | 'listedSenders'): InspectorRow => ({
  isOn: (_setting, lists) => lists?.mayHave('allow') === true,
  async load({ lists }) {
    invariant(lists, 'the row is on only where there are lists');
    return (await import('./matching.ts'))[name](lists);
  },
});

export const listedClientsRow = rowOf('listedClients');
export const listedSendersRow = rowOf('listedSenders');
