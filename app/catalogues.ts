/** The settings, the permissions and the holdings of all features. */
import { PermissionCatalogue } from '../actors/admin/access/permissions.ts';
import type { Holding } from '../actors/admin/life-cycle/holding.ts';
import { SettingCatalogue } from '../actors/base/settings/lookup.ts';
import { collect, featureList, merged } from './features.ts';

export const settingCatalogue: SettingCatalogue = new SettingCatalogue(
  merged(await collect(({ settings }) => settings?.())),
  await collect(({ settingPatterns }) => settingPatterns?.()),
  merged(featureList.map(({ settingSections = {} }) => settingSections)),
);

export const permissionCatalogue: PermissionCatalogue = new PermissionCatalogue(
  merged(featureList.map(({ permissions = {} }) => permissions)),
);

export const holdings = (): Promise<readonly Holding[]> =>
  collect(({ lifeCycle }) => (typeof lifeCycle === 'string' ? undefined : lifeCycle()));
