/** Reads the backup schedule from the cluster-wide settings. */
import { hash } from 'node:crypto';
import type { SettingsAnswers } from '../../base/settings/protocol.ts';
import type { Plan } from './protocol.ts';

export type Settings = SettingsAnswers['all'];

/** The value of `backup.node` that says that all nodes see the same target directory. */
export const anyNode = 'any';

export const backupSetting = (settings: Settings, name: string): string => settings[`backup.${name}`]?.value ?? '';

/** Returns null if no schedule is set. */
export function planOf(settings: Settings, generation: number): Plan | null {
  const target = backupSetting(settings, 'target');
  const everyMs = Number(backupSetting(settings, 'every'));
  if (target === '' || everyMs === 0) return null;
  const node = backupSetting(settings, 'node');
  const values = Object.entries(settings)
    .filter(([key]) => key.startsWith('backup.'))
    .map(([key, { value }]) => `${key}=${value}`);
  return {
    target,
    everyMs,
    verifyEveryMs: Number(backupSetting(settings, 'verifyEvery')),
    prunes: backupSetting(settings, 'keep') !== 'all',
    node: node === '' || node === anyNode ? null : node,
    generation,
    settingsHash: hash('sha256', values.sort().join('\n'), 'base64url').slice(0, 16),
  };
}
