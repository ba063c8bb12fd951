/** The parts of this program for the commands that create or read a data directory without a running node. */
import { splitSets } from '../actors/base/settings/seeds.ts';
import type { OfflineProgram } from '../cluster/node/offline-program.ts';
import { settingAtRestore } from '../runtime/backup/restore/codes.ts';
import { settingCatalogue } from './catalogues.ts';
import { configSchema } from './config.ts';
import { features, kinds } from './kinds.ts';
import { restoreMailStore } from './restore-store.ts';

export const offlineProgram: OfflineProgram = {
  configSchema,
  features,
  nodeSources(sources) {
    const [setting] = splitSets(settingCatalogue, sources.sets ?? []).cluster;
    if (setting !== undefined) throw settingAtRestore(setting.key);
    return { ...sources, alsoKnown: settingCatalogue.names };
  },
  server: () => ({ kinds: [...kinds.values()], restoreStore: restoreMailStore }),
};
