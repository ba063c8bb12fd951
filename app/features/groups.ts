/** Groups, with their members and owners. */
import type { Feature } from '../feature.ts';

export default {
  kinds: async () => [(await import('../../actors/directory/group/group.ts')).groupKind],
  rowKeys: { group: { text: 'the addresses of members', parameters: 'accountId address' } },
  lifeCycle: 'Groups belong to their domain.',
} satisfies Feature;
