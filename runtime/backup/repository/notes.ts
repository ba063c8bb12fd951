/** Notes name objects that no new backup may rely on: those that a check found damaged, and those that a prune is deleting. */
import { readAhead } from '../../base/concurrency.ts';
import { listFolder, newObjectId, objectName } from './layout.ts';
import { getJson, putJson, type Target } from './target.ts';

interface Note {
  readonly avoid: readonly string[];
}

/** Returns the name of the note. */
export async function writeNote(target: Target, avoid: readonly string[]): Promise<string> {
  const name = objectName('notes', newObjectId(target.random));
  await putJson(target, name, { avoid } satisfies Note);
  return name;
}

/** Returns the objects to avoid, by the name of their note. A damaged note names none. */
export async function loadNotes(target: Target): Promise<Map<string, readonly string[]>> {
  const notes = new Map<string, readonly string[]>();
  const objects = (await listFolder(target.store, 'notes')).values();
  const loads = readAhead(objects, 8, async ({ name }) => ({ name, note: (await getJson<Note>(target, name)).value }));
  for await (const { name, note } of loads) notes.set(name, note?.avoid ?? []);
  return notes;
}

export async function loadAvoided(target: Target): Promise<Set<string>> {
  return new Set([...(await loadNotes(target)).values()].flat());
}
