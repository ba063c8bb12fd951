/** Decides whether a poster may post to a group. */
import type { AskOptions } from '../../../runtime/actor/actor.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import type { Group } from '../../directory/group/protocol.ts';
import type { Poster } from '../../mail/post.ts';

export type Admission = 'admit' | 'notAllowed' | 'unverified';

/** @throws {OperationError} transient if the directory cannot be read */
export async function admissionOf(
  _core: CoreApi,
  _options: AskOptions,
  group: Group,
  poster: Poster,
): Promise<Admission> {
  if (group.posting === 'anyone' || (group.posting === 'internal' && poster.isInternal)) return 'admit';
  if (poster.accountId !== null && group.owners.includes(poster.accountId)) return 'admit';
  return poster.address === null ? 'unverified' : 'notAllowed';
}
