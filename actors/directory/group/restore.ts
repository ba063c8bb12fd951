/** Names the members and owners that a restore brings back. Their removal may be the very slip that the restore undoes. */
import type { ActorRestore } from '../../../runtime/backup/restore/protocol.ts';
import type { Group, Member } from './protocol.ts';

const namedMax = 100;

export const groupRestore: ActorRestore = {
  compares: [['f'], ['m']],
  async actor(actor) {
    const { later } = actor;
    const group = actor.get<Group>(['f']);
    if (later === undefined || group === undefined) return;
    const now = later.get<Group>(['f']);
    if (now === undefined) return later.undone(`The group ${group.address} exists again.`);
    if (group.owners.some((id) => !now.owners.includes(id)))
      later.undone(`The group ${group.address} has a former owner again.`);

    const back: string[] = [];
    for await (const { key, value } of actor.rows<Member>(['m'])) {
      const member = later.get<Member>(key);
      if (value.suspended === undefined && (member === undefined || member.suspended === 'unsubscribed'))
        back.push(value.address);
    }
    const more = back.length > namedMax ? `, and ${back.length - namedMax} more` : '';
    if (back.length > 0)
      later.undone(`The group ${group.address} has these members again: ${back.slice(0, namedMax).join(', ')}${more}.`);
  },
};
