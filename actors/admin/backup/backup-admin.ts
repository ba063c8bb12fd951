/** The admin endpoints of the backup commands. */
import { z } from 'zod';
import type { AdminRow } from '../../../runtime/admin/admin-row.ts';
import { backupPermission } from '../../../runtime/admin/backup.ts';
import { clusterSettings } from '../../base/settings/protocol.ts';
import { adminRow } from '../admin-context.ts';
import { sourceAdmin } from './source-admin.ts';

export type BackupSettings = Readonly<Record<string, string>>;

export const backupSettings = adminRow({
  name: 'backup-settings',
  permission: backupPermission,
  summary: 'Read the backup settings, including the credentials of the target',
  args: z.strictObject({ timeoutMs: z.int().min(1).max(60_000) }),
  async run(context, { timeoutMs }): Promise<BackupSettings> {
    // The settings actor gives secrets only to a node. This permission reads them anyway, as rows of a backup.
    const principal = { kind: 'node', id: 'backup' } as const;
    const all = await context.core.query(clusterSettings, { kind: 'all', withSecrets: true }, { principal, timeoutMs });
    const entries = Object.entries(all).filter(([key]) => key.startsWith('backup.'));
    return Object.fromEntries(entries.map(([key, { value }]) => [key, value]));
  },
});

export const backupAdmin: readonly AdminRow[] = [backupSettings, ...sourceAdmin];
