/** Cluster-wide settings of mailboxes. */
import { permission, type SettingTable, size } from '../setting-kinds.ts';

export const mailboxSettings: SettingTable = {
  'mailbox.quotaBytes': {
    is: size('a size, such as 500MB or 10GB, or none', 0, Number.MAX_SAFE_INTEGER),
    byDefault: '0',
    does: 'Default quota of new mailboxes. 0 means no quota. A full mailbox rejects new mail at RCPT with 452.',
    permission,
  },
};
