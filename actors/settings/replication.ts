/**
 * Cluster-wide settings of replica repair. They are declared here because the settings actor validates every setting and may not
 * import `cluster/`. The composition root passes their values to the cluster.
 */
import { dayMs, minuteMs } from '../../runtime/base/durations.ts';
import { duration, permission, type SettingTable, size } from '../setting-kinds.ts';
import type { SettingsAnswers } from './protocol.ts';

export const replicationSettings: SettingTable = {
  'copies.repairAfter': {
    is: duration('a duration up to 30d, such as 15m, or none', 0, 30 * dayMs),
    byDefault: String(15 * minuteMs),
    does:
      'Time after which the replicas of a failed node are rebuilt on other nodes, if any are available. With 0, only ' +
      '"ringpost remove" rebuilds them. A lower value copies data needlessly during a long restart. A higher value ' +
      'leaves mail with fewer replicas for longer.',
    permission,
  },
  'copies.bytesPerSecond': {
    is: size('a size, such as 20MB, or none', 0, Number.MAX_SAFE_INTEGER),
    byDefault: '0',
    does:
      'Maximum rate at which a node receives shard snapshots, in bytes per second. With 0, snapshots use the capacity ' +
      'that mail leaves free. A lower rate disturbs mail less but takes longer.',
    permission,
  },
};

export interface ReplicationValues {
  readonly repairAfterMs: number;
  readonly copyBytesPerSecond: number;
}

export function replicationValuesOf(settings: SettingsAnswers['all']): ReplicationValues {
  const numberOf = (key: string): number => Number(settings[key]!.value);
  return { repairAfterMs: numberOf('copies.repairAfter'), copyBytesPerSecond: numberOf('copies.bytesPerSecond') };
}
