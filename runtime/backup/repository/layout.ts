/** The names of the objects at a target. Objects with other names are never read or deleted. */
import type { Random } from '../../base/random.ts';
import { randomText } from '../../base/ids.ts';
import type { ObjectInfo, ObjectStore } from '../../objects/object-store.ts';
import type { BackupApplication } from '../source.ts';

/** The highest format that can be read. */
export const formatVersion = 2;
/** Format 2 adds only `application`. The number stops older versions, which would take the rows for those of the server. */
export const formatOf = (application: BackupApplication): number => (application === undefined ? 1 : 2);
export const descriptorName = 'ringpost-backup';

const randomId = /^[0-9a-z]{20}$/;
const backupId = /^(\d{4})(\d\d)(\d\d)-(\d\d)(\d\d)(\d\d)-[0-9a-z]{6}$/;

/** Each folder, with the form of the names in it. */
const folders = {
  backups: backupId,
  'backup-copies': backupId,
  packs: randomId,
  index: randomId,
  rows: randomId,
  notes: randomId,
  locks: /^(exclusive-\d+|(shared|heartbeat)-[0-9a-z-]{20,22})$/,
} as const;

export type Folder = keyof typeof folders;

export const objectName = (folder: Folder, id: string): string => `${folder}/${id}`;

export const newObjectId = (random: Random): string => randomText(random, 20);

/** Returns null for a name that is not part of the format. */
export function parseObjectName(name: string): { readonly folder: Folder; readonly id: string } | null {
  const [folder = '', id = '', ...rest] = name.split('/');
  if (rest.length > 0 || !Object.hasOwn(folders, folder) || !folders[folder as Folder].test(id)) return null;
  return { folder: folder as Folder, id };
}

/** Returns the objects of a folder by ID. */
export async function listFolder(store: ObjectStore, folder: Folder): Promise<Map<string, ObjectInfo>> {
  const objects = new Map<string, ObjectInfo>();
  for await (const object of store.list(`${folder}/`)) {
    const parsed = parseObjectName(object.name);
    if (parsed !== null) objects.set(parsed.id, object);
  }
  return objects;
}

/** Returns an ID such as `20261226-132443-k3v9qa` that sorts after `latestId`, even if the clock was set back. */
export function newBackupId(nowMs: number, latestId: string | undefined, random: Random): string {
  const ms = latestId === undefined ? nowMs : Math.max(nowMs, backupIdMs(latestId) + 1000);
  const time = new Date(ms).toISOString().slice(0, 19).replaceAll(/[-:]/g, '').replace('T', '-');
  return `${time}-${randomText(random, 6)}`;
}

/** Returns the time in an ID, or 0 if it is not a valid time. */
export const backupIdMs = (id: string): number => Date.parse(id.replace(backupId, '$1-$2-$3T$4:$5:$6Z')) || 0;
