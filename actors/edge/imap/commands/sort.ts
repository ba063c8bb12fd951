/** SORT and UID SORT (RFC 5256), with the display keys of RFC 5957 and the return options of RFC 5267 §3. */
import { command, requireSelection } from '../dialogue.ts';
import { answerSearch } from '../search/search-answer.ts';
import { engineArguments } from '../search/search.ts';
import { parseSort } from '../syntax/sort-arguments.ts';

export const sort = command({
  needs: 'selection',
  hasUidForm: true,
  updates: 'none',
  parse: parseSort,
  async run(dialogue, request, isUid) {
    await answerSearch(dialogue, { ...request, name: 'SORT', isUid }, () =>
      dialogue.edge.searches.sort(
        ...engineArguments(dialogue, requireSelection(dialogue), request.key),
        request.criteria,
      ),
    );
  },
});
