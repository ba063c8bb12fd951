/** SORT and UID SORT (RFC 5256), with the display keys of RFC 5957 and the return options of RFC 5267 §3. */
import { command } from '../dialogue.ts';
import { sortMessages } from '../search/order/sort.ts';
import { answerSearch, searchContextOf } from '../search/search-answer.ts';
import { search } from '../search/search.ts';
import { parseSort } from '../syntax/sort-arguments.ts';

export const sort = command({
  needs: 'selection',
  hasUidForm: true,
  updates: 'none',
  parse: parseSort,
  async run(dialogue, request, isUid) {
    await answerSearch(dialogue, { ...request, name: 'SORT', isUid }, async () => {
      const context = searchContextOf(dialogue);
      const uids = await search(context, request.key);
      const messages = await context.memory.orders.arrange(context, uids, (all) => sortMessages(all, request.criteria));
      return messages.map(({ uid }) => uid);
    });
  },
});
