/** The order of SORT (RFC 5256 §3). */
import type { SortCriterion } from '../../syntax/sort-arguments.ts';
import type { OrderFacts } from '../../../../user-data/search/order-facts.ts';
import { sorted, type Steps } from './steps.ts';

/** Messages that are equal by all criteria keep their order, also under REVERSE. @param messages in UID order */
export function sortMessages(
  messages: readonly OrderFacts[],
  criteria: readonly SortCriterion[],
): Steps<readonly OrderFacts[]> {
  return sorted(messages, (a, b) => {
    for (const { key, isReverse } of criteria) {
      if (a[key] !== b[key]) return a[key] < b[key] === isReverse ? 1 : -1;
    }
    return 0;
  });
}
