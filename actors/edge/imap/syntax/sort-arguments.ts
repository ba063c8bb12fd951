/** The arguments of SORT (RFC 5256 §5, RFC 5957, RFC 5267 §3) and THREAD (RFC 5256 §5). */
import type { SortCriterion } from '../../../user-data/search/engine/order.ts';
import type { ArgumentReader } from './argument-reader.ts';
import { BadSyntax, shown } from '../../../mail/bad-syntax.ts';
import { noReturns, readCharset, readReturns, readSearchKeys, type SearchRequest } from './search-keys.ts';

const sortKeys = ['arrival', 'cc', 'date', 'from', 'size', 'subject', 'to', 'displayFrom', 'displayTo'] as const;
const threadAlgorithms = ['REFERENCES', 'REFS', 'ORDEREDSUBJECT'] as const;

export type ThreadAlgorithm = (typeof threadAlgorithms)[number];

export interface SortRequest extends SearchRequest {
  readonly criteria: readonly SortCriterion[];
}

export interface ThreadRequest extends SearchRequest {
  readonly algorithm: ThreadAlgorithm;
}

/** @throws {BadSyntax} also {BadCharset} */
export function parseSort(reader: ArgumentReader): SortRequest {
  let options = noReturns;
  if (!reader.isNext('(')) {
    const name = reader.keyword();
    if (name !== 'RETURN') throw new BadSyntax(`Expected SORT criteria in parentheses at ${shown(name)}`);
    reader.space();
    options = readReturns(reader);
    reader.space();
  }
  const listed = reader.listOf(() => readCriterion(reader));
  // A repeated key cannot change the order, and would slow down every comparison.
  const criteria = listed.filter(({ key }, at) => listed.findIndex((other) => other.key === key) === at);
  readCharset(reader);
  return { ...readSearchKeys(reader), ...options, criteria };
}

/** @throws {BadSyntax} also {BadCharset} */
export function parseThread(reader: ArgumentReader): ThreadRequest {
  const name = reader.keyword();
  const algorithm = threadAlgorithms.find((each) => each === name);
  if (algorithm === undefined)
    throw new BadSyntax(`Unknown THREAD algorithm ${shown(name)}; expected one of ${threadAlgorithms.join(', ')}`);
  readCharset(reader);
  return { ...readSearchKeys(reader), ...noReturns, algorithm };
}

function readCriterion(reader: ArgumentReader): SortCriterion {
  let name = reader.keyword();
  const isReverse = name === 'REVERSE';
  if (isReverse) {
    reader.space();
    name = reader.keyword();
  }
  const key = sortKeys.find((each) => each.toUpperCase() === name);
  if (key === undefined)
    throw new BadSyntax(`Unknown SORT key ${shown(name)}; expected one of ${sortKeys.join(', ').toUpperCase()}`);
  return { key, isReverse };
}
