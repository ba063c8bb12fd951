/** THREAD and UID THREAD (RFC 5256). */
import type { Uid } from '../../../user-data/mailbox/protocol.ts';
import { command } from '../dialogue.ts';
import { threadMessages } from '../search/order/thread.ts';
import { reportUpdates, searchContextOf } from '../search/search-answer.ts';
import { search } from '../search/search.ts';
import { parseThread } from '../syntax/sort-arguments.ts';

export const thread = command({
  needs: 'selection',
  hasUidForm: true,
  updates: 'none',
  parse: parseThread,
  async run(dialogue, { key, algorithm, hasModSeq }, isUid) {
    if (hasModSeq) dialogue.enable('CONDSTORE');
    const context = searchContextOf(dialogue);
    const numberOf = (uid: Uid): number => (isUid ? uid : context.folder.sequenceOf(uid));
    const uids = await search(context, key);
    const threads = await context.memory.orders.arrange(context, uids, (all) =>
      threadMessages(all, algorithm, numberOf),
    );
    dialogue.untagged(threads === '' ? 'THREAD' : `THREAD ${threads}`);
    await reportUpdates(dialogue, key, isUid);
  },
});
