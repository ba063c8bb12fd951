/** Marks the posts in a backup. The lost cluster has probably sent them since, so their outside copies enter the queues as held. */
import type { ActorRestore, Loss } from '../../../runtime/backup/restore/protocol.ts';
import type { Post } from '../../mail/post.ts';
import { bodiesOfPost, type FanOutNotice } from './protocol.ts';
import { mailKey, type MailRow, postKey, type RunRow, wakeTimer } from './rows.ts';

const lossOf = (mailId: string): Loss => ({ kind: 'queueEntry', text: `Post ${mailId} to a group: it is lost.` });

export const fanOutRestore: ActorRestore = {
  async actor(actor) {
    for await (const { key, value: row } of actor.rows<RunRow>(['s'])) {
      const runId = String(key[1]);
      const post = actor.get<Post>(postKey(runId));
      const isKept = (body: RunRow['bodies'][number]): boolean => !actor.isDamaged || actor.keepBody(body, runId);
      if (post === undefined || !bodiesOfPost(post).every(isKept)) {
        actor.lost(lossOf(row.mailId));
        for await (const step of actor.rows(['q', runId])) actor.delete(step.key);
        actor.delete(postKey(runId));
        actor.delete(key);
        continue;
      }
      if (actor.get(mailKey(row.mailId)) === undefined) {
        actor.put(mailKey(row.mailId), { salt: post.contentHash, open: 1, position: 0, atMs: 0 } satisfies MailRow);
      }
      // The worker makes the copy of a list again.
      actor.put(key, { ...row, bodies: row.bodies.filter(isKept), isRestored: true } satisfies RunRow);
      actor.setTimer(wakeTimer, actor.nowMs);
    }
  },

  bodyOf: ([name, runId], post: Post) => (name === 'p' ? { hash: post.message.body.hash, tag: String(runId) } : null),
  notice: (notice: FanOutNotice) => (notice.kind === 'dropped' ? null : { ...notice, isRestored: true }),
  lostNotice: (notice: FanOutNotice) => (notice.kind === 'dropped' ? null : lossOf(notice.post.message.mailId)),
};
