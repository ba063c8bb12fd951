/** A restore keeps second factors. It drops sessions and links, because they may have been revoked or used after the backup. */
import type { ActorRestore } from '../../../runtime/backup/restore/protocol.ts';
import { linkPrefix, sessionPrefix } from './sessions.ts';
import { challengeKey } from './sign-in.ts';

export const signInRestore: ActorRestore = {
  async actor(actor) {
    for (const prefix of [sessionPrefix, linkPrefix]) {
      for await (const { key } of actor.rows([prefix])) actor.delete(key);
    }
    if (actor.get(challengeKey) !== undefined) actor.delete(challengeKey);
  },
};
