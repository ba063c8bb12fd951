/**
 * The names of objects: `<cluster ID>/<generation>-<key ID>/<shard>/<random>`.
 *
 * Two clusters that were restored from one backup have the same ID and generation, but each makes its own key. So the key in the
 * name decides which cluster may delete an object.
 */
import { randomText } from '../../base/ids.ts';
import type { Random } from '../../base/random.ts';
import type { ObjectKey } from './objects.ts';

const randomCharacters = 26;
const lastPart = new RegExp(`^[0-9a-z]{${randomCharacters}}$`);

export const shardFolder = (clusterId: string, { generation, id }: ObjectKey, shard: number): string =>
  `${clusterId}/${generation}-${id}/${shard}/`;

export const newName = (folder: string, random: Random): string => folder + randomText(random, randomCharacters);

/** True if `newName` could have returned the name for this folder. */
export const isNameIn = (folder: string, name: string): boolean =>
  name.startsWith(folder) && lastPart.test(name.slice(folder.length));

/** Returns '' for a name of another form. */
export const keyIdOf = (name: string): string => /\/\d+-(\w+)\/\d+\/[^/]+$/.exec(name)?.[1] ?? '';
