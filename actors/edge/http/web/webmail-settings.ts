/** The setting of the webmail, and the rule that says whether it is on. */
import type { SettingReader } from '../../../base/live-settings.ts';
import { choice, permission, type SettingTable } from '../../../base/setting-kinds.ts';

export const webmailSettings: SettingTable = {
  'webmail.enabled': {
    is: choice('true', 'false'),
    byDefault: 'true',
    does: 'Whether users can read and write mail in a browser at /mail. It also needs jmap.enabled and selfService.enabled.',
    permission,
  },
};

/** Returns the key of the setting that turns the webmail off, or null if it is on. */
export const webmailOffBy = (setting: SettingReader): string | null =>
  ['webmail.enabled', 'jmap.enabled', 'selfService.enabled'].find((key) => setting(key) === 'false') ?? null;
