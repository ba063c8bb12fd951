/** The alert about changes that destroy or refuse much mail. */
import type { RuleTable } from '../alerts/rules.ts';
import { isSecret } from './protocol.ts';
import { fixOf, impactText } from './words.ts';

export const impactAlerts: RuleTable = {
  MailAtRisk: {
    severity: 'warning',
    find({ impacts }) {
      const [newest, another] = impacts ?? [];
      if (newest === undefined) return [];

      const common = { node: null, sinceMs: newest.atMs };
      // The owner of a held mailbox may receive the alert.
      if (isSecret(newest)) return [{ ...common, summary: 'a change deletes mail', fix: 'run "ringpost impact list"' }];

      const more = another === undefined ? '' : ' "ringpost impact list" shows further changes.';
      return [{ ...common, summary: impactText(newest) + more, fix: fixOf(newest) }];
    },
    isKnown: ({ impacts }) => impacts != null,
  },
};
