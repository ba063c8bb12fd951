/**
 * The names of objects: `<cluster ID>/<generation>-<key ID>/<shard>/<random>`.
 *
 * A restored cluster keeps the ID of its predecessor, so the generation decides which of them may delete an object. The key ID
 * leads from a name to the URL that the object was stored at.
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
