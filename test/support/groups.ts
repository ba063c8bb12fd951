/** Creates a group with the actors alone, for tests without the admin API. */
import { addresses } from '../../actors/directory/address/protocol.ts';
import {
  defaultGroupSettings,
  defaultListSettings,
  type GroupSettings,
  groups,
  type ListSettings,
  membersAtOnce,
  type NewMember,
} from '../../actors/directory/group/protocol.ts';
import type { Actors } from '../../runtime/actor/actor.ts';

export interface TestGroup extends Partial<Omit<GroupSettings, 'list'>> {
  readonly members?: readonly (string | NewMember)[];
  readonly list?: Partial<ListSettings>;
}

/** Returns the id of the group. Anyone may post, unless `posting` is given. */
export async function createGroup(
  core: Pick<Actors, 'ask'>,
  address: string,
  { members = [], list, ...rest }: TestGroup = {},
): Promise<string> {
  const options = { principal: { kind: 'operator', id: 'test' } } as const;
  const groupId = `group-${address}`;
  const settings: GroupSettings = {
    ...defaultGroupSettings,
    posting: 'anyone',
    ...rest,
    list: list === undefined ? null : { ...defaultListSettings, ...list },
  };
  await core.ask(groups.ref(groupId), { kind: 'create', address, settings }, options);
  for (let start = 0; start < members.length; start += membersAtOnce) {
    const add = members
      .slice(start, start + membersAtOnce)
      .map((one) => (typeof one === 'string' ? { address: one } : one));
    await core.ask(groups.ref(groupId), { kind: 'changeMembers', add, remove: [] }, options);
  }
  await core.ask(addresses.ref(address), { kind: 'claim', target: { type: 'group', groupId, targets: [] } }, options);
  return groupId;
}
