/**
 * Looks up the client in the DNS lists of `spam.dnsbl`, and adds their weights to the spam score.
 *
 * The lookups start at connect and run while the client sends its message. A list that has not answered `waitMsMax` after the
 * connect is left out, so it delays a connection by at most that time.
 */
import { networkMatcher } from '../../../../runtime/base/ip-networks.ts';
import type { Answer } from '../../../base/dns/resolver.ts';
import type { InspectorContext } from '../inspector-row.ts';
import type { Inspector, Reason } from '../inspector.ts';
import { WindowCounter } from '../window-counter.ts';
import { type DnsList, dnsListsOf, judgeAnswer, type ListAnswer, queryName, withoutAccessKeys } from './dns-list.ts';

export const waitMsMax = 2_000;
const warnEveryMs = 600_000;

/** Some lists include these as unroutable, and a query would reveal them. */
export const isPrivate = networkMatcher([
  '0.0.0.0/8',
  '10.0.0.0/8',
  '100.64.0.0/10',
  '169.254.0.0/16',
  '172.16.0.0/12',
  '192.168.0.0/16',
  'fc00::/7',
  'fe80::/10',
]);

export interface Lookup {
  readonly list: DnsList;
  /** Null while it is pending. */
  answer: Answer<string> | null;
}

const recordsOf = ({ answer }: Lookup): readonly string[] => (answer?.status === 'found' ? answer.records : []);

export function resultOf(lookup: Lookup): ListAnswer | 'timeout' | 'error' {
  if (lookup.answer === null) return 'timeout';
  return lookup.answer.status === 'failed' ? 'error' : judgeAnswer(lookup.list, recordsOf(lookup));
}

/** Reasons reach traces, logs and the header of the message, so they have no access key. */
export const detailOf = (lookup: Lookup): string =>
  [withoutAccessKeys(lookup.list.zone), ...recordsOf(lookup)].join(' ');

/** Returns a function that turns an unusable answer into a reason, and logs it once in 10 minutes per list. */
export function failureReporter(
  { clock, log }: InspectorContext,
  check: string,
): (lookup: Lookup, result: string) => Reason {
  const warnings = new WindowCounter(clock, warnEveryMs);

  return (lookup, result) => {
    if (warnings.add(lookup.list.zone) === 1) {
      const fields = { zone: withoutAccessKeys(lookup.list.zone), result, records: recordsOf(lookup) };
      log.warn(fields, 'a DNS list gave no usable answer; run "ringpost doctor --only dnsbl"');
    }
    return { check, result, detail: detailOf(lookup) };
  };
}

export function dnsblInspector(context: InspectorContext): Inspector {
  const { resolver, clock, setting } = context;
  const reportFailure = failureReporter(context, 'dnsbl');

  function reasonsOf(lookup: Lookup): Reason[] {
    const { weight } = lookup.list;
    const result = resultOf(lookup);
    if (result === 'notListed') return [];
    if (result !== 'listed') return [reportFailure(lookup, result)];
    return [{ check: weight < 0 ? 'dnswl' : 'dnsbl', result, score: weight, detail: detailOf(lookup) }];
  }

  return {
    name: 'dnsbl',
    open({ address }) {
      if (isPrivate(address)) return {};
      let lookups: readonly Lookup[] = [];
      const ready = Promise.withResolvers<unknown>();
      return {
        connect({ findings }) {
          if (findings.isAllowed !== true) {
            lookups = dnsListsOf(setting('spam.dnsbl')).map((list) => ({ list, answer: null }));
          }
          const answers = lookups.map(async (lookup) => {
            lookup.answer = await resolver.addresses(queryName(address, lookup.list.zone), 4);
          });
          const cancel = clock.after(waitMsMax, () => ready.resolve(null));
          void Promise.allSettled(answers).then(ready.resolve).finally(cancel);
          return null;
        },
        async data() {
          await ready.promise;
          const reasons = lookups.flatMap(reasonsOf);
          const isClean = lookups.length > 0 && reasons.length === 0;
          return { kind: 'accept', reasons: isClean ? [{ check: 'dnsbl', result: 'none' }] : reasons };
        },
      };
    },
  };
}
