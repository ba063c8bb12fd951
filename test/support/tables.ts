/** The tables that the program derives from its features, for tests of code that receives them. */
import * as seeds from '../../actors/base/settings/seeds.ts';
import { holdings, permissionCatalogue, settingCatalogue } from '../../app/catalogues.ts';

export const catalogues = { settingCatalogue, permissionCatalogue, holdings };
export const {
  table: settingsTable,
  patterns: settingPatterns,
  names: settingNames,
  defaults: defaultSettings,
} = settingCatalogue;
export const parseSetting = settingCatalogue.parseSetting.bind(settingCatalogue);
export const splitSets = seeds.splitSets.bind(null, settingCatalogue);
