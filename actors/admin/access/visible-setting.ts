/** What a caller may see of a setting that has secret parts. The settings actor hides values that are secret as a whole. */
import { redactSetting } from '../../base/settings/protocol.ts';
import type { Caller } from './caller.ts';
import { holds } from './roles.ts';

/** A caller that may change settings gets the full value, because an edit sends all of it back. */
export const visibleSetting = (caller: Caller, key: string, value: string): string =>
  holds(caller, 'settings.write') ? value : redactSetting(key, value);
