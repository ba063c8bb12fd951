/** The tables that the HTTP thread serves. Functions cannot cross threads, so it imports this module by its URL. */
import type { HttpTables } from '../actors/edge/http/services.ts';
import type { AdminRow } from '../runtime/admin/admin-row.ts';
import { holdings, permissionCatalogue, settingCatalogue } from './catalogues.ts';
import type { Feature } from './feature.ts';
import { collect, featureList, merged } from './features.ts';

/** The endpoints of each feature that is loaded, under the name of each of them. */
const loaded = new Map<string, readonly AdminRow[]>();

/** Most endpoints begin with a command word of their feature, so those features are searched first. */
async function endpointsWith(name: string): Promise<readonly AdminRow[]> {
  const beginsWith = (word: string): boolean => `${name}-`.startsWith(`${word}-`);
  const hasWord = ({ words = {}, extendsWords = [] }: Feature): boolean =>
    [...Object.keys(words), ...extendsWords].some(beginsWith);
  for (const feature of [...featureList.filter(hasWord), ...featureList]) {
    if (loaded.has(name)) break;
    const rows = (await feature.endpoints?.()) ?? [];
    for (const row of rows) loaded.set(row.name, rows);
  }
  return loaded.get(name) ?? [];
}

export const httpTables: HttpTables = {
  settingCatalogue,
  permissionCatalogue,
  holdings,
  endpoints: (name) => (name === undefined ? collect(({ endpoints }) => endpoints?.()) : endpointsWith(name)),
  alertRules: merged(await collect(({ alerts }) => alerts?.())),
  routes: (context) => collect(({ routes }) => routes?.(context)),
};
