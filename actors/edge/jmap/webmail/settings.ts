/** The cluster settings, for the methods of the webmail. A thread follows them from the first such call. */
import type { CoreApi } from '../../../../runtime/threads/core-api.ts';
import { LiveSettings, type SettingReader } from '../../../base/live-settings.ts';
import type { Call } from '../call.ts';

const followed = new WeakMap<CoreApi, LiveSettings>();

export async function settingsOf({ services: { core } }: Call): Promise<SettingReader> {
  const settings = followed.get(core) ?? new LiveSettings(core);
  followed.set(core, settings);
  await settings.load();
  return settings.read;
}
