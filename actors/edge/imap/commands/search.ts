/** SEARCH and UID SEARCH (RFC 9051 §6.4.4). */
import { command, requireSelection } from '../dialogue.ts';
import { answerSearch } from '../search/search-answer.ts';
import { searchFolder } from '../search/search.ts';
import { parseSearch } from '../syntax/search-keys.ts';

export const search = command({
  needs: 'selection',
  hasUidForm: true,
  updates: 'none',
  parse: parseSearch,
  async run(dialogue, request, isUid) {
    // RFC 9051 appendix E: an IMAP4rev2 client always gets ESEARCH.
    const returns = request.returns ?? (dialogue.enabled.has('IMAP4REV2') ? (['all'] as const) : null);
    const { folder, saved } = requireSelection(dialogue);
    await answerSearch(dialogue, { ...request, returns, name: 'SEARCH', isUid }, () =>
      searchFolder(dialogue, folder, request.key, saved),
    );
  },
});
