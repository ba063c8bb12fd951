/** Ann, Bob and a room, with the real scheduling code. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { runTasks } from '../../../../actors/delivery/scheduling/run-tasks.ts';
import { removeItem, saveItem } from '../../../../actors/delivery/scheduling/save.ts';
import { copyOf } from '../../../../actors/delivery/scheduling/stored.ts';
import { unfold } from '../../../../actors/mail/calendar/content-lines.ts';
import { accountAt } from '../../../../actors/user-data/collection-access/people.ts';
import { openOffice } from '../../admin/recover/impact/slip.ts';
import { calendar, calendarsOf } from './support.ts';

export const room = 'room@example.org';

export async function openCalendars(t: TestContext) {
  const office = await openOffice();
  t.after(() => office.world.stop());
  const { context } = office;
  const scheduling = { ...context, options: { principal: context.principal } };
  const accountOf = async (address: string) => (await accountAt(scheduling, address))!;
  await office.run(`room add ${room}`);

  /** Returns the unfolded text of one item, or of all. */
  async function textOf(address: string, uid = ''): Promise<string> {
    await office.settle();
    const all = Object.entries(await (await calendarsOf(context, address)).texts());
    return unfold(all.flatMap(([path, text]) => (path.endsWith(uid) ? text : [])).join(''));
  }

  /** Saves an item as a client does. Null removes it. */
  async function change(address: string, uid: string, edit: (stored: string) => string | null): Promise<void> {
    const owner = (await accountOf(address)).mailboxId;
    // A listener would bring the period for which deleted items are kept.
    await (await calendarsOf(context, address)).send({ kind: 'write', changes: [] });

    const copy = await copyOf(scheduling, owner, uid);
    const collection = copy?.collection ?? calendar;
    const place = { owner, viewer: 'owner', collection, name: copy?.item.name ?? uid } as const;
    const text = edit(unfold(copy?.item.text ?? ''));
    await (text === null ? removeItem(scheduling, place) : saveItem(scheduling, { ...place, text }));
    await runTasks(scheduling, owner);
    await office.settle();
  }

  async function importFile(address: string, content: string | Uint8Array, ...flags: string[]): Promise<string> {
    const { status, text, err } = await office.world.cli(['calendar', 'import', address, '-', ...flags], content);
    assert.equal(status, 0, err);
    return text;
  }

  return { office, scheduling, accountOf, textOf, change, importFile };
}
