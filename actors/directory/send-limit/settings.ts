/** Cluster-wide settings of the sending limits. */
import { count, permission, type Setting, type SettingTable } from '../../base/setting-kinds.ts';
import { limitKeys, type Period, recipientsMax } from './protocol.ts';

const limit = (period: Period): Setting => ({
  is: count(0, recipientsMax),
  byDefault: '0',
  does:
    `Most recipients at other servers that one account may send to in any ${period}, over all nodes, SMTP and HTTP. It limits the ` +
    'damage from a stolen password, and costs one more commit per message. 0 means no limit. "ringpost account limit" overrides it.',
  permission,
});

export const sendLimitSettings: SettingTable = { [limitKeys.hour]: limit('hour'), [limitKeys.day]: limit('day') };
