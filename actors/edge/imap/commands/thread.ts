/** THREAD and UID THREAD (RFC 5256). */
import type { Uid } from '../../../user-data/mailbox/protocol.ts';
import { command, requireSelection } from '../dialogue.ts';
import { threadMessages } from '../search/order/thread.ts';
import { catchUp, reportUpdates } from '../search/search-answer.ts';
import { engineArguments } from '../search/search.ts';
import { parseThread } from '../syntax/sort-arguments.ts';

export const thread = command({
  needs: 'selection',
  hasUidForm: true,
  updates: 'none',
  parse: parseThread,
  async run(dialogue, { key, algorithm, hasModSeq }, isUid) {
    if (hasModSeq) dialogue.enable('CONDSTORE');
    await catchUp(dialogue);
    const selection = requireSelection(dialogue);
    const numberOf = (uid: Uid): number => (isUid ? uid : selection.folder.sequenceOf(uid));
    const threads = await dialogue.edge.searches.thread(...engineArguments(dialogue, selection, key), (all) =>
      threadMessages(all, algorithm, numberOf),
    );
    dialogue.untagged(threads === '' ? 'THREAD' : `THREAD ${threads}`);
    await reportUpdates(dialogue, key, isUid);
  },
});
