/** The public URLs of mailing lists. */
import { sharedOrigin } from '../../base/config/http-listener.ts';
import type { SettingReader } from '../../base/live-settings.ts';

export const joinPath = (address: string): string => `/lists/${encodeURIComponent(address).replaceAll('%40', '@')}`;

/** Returns '' if the cluster has no public URL. */
export const publicOrigin = (setting: SettingReader, ownOrigin: string): string =>
  setting('unsubscribe.url') ||
  setting('auth.publicUrl') ||
  sharedOrigin(ownOrigin, setting('clients.hostname')) ||
  ownOrigin;
