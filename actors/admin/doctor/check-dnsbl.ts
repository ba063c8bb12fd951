/** The check `dnsbl`: asks each list of `spam.dnsbl` for its test entries (RFC 5782 §5), through the node's resolvers. */
import { OperationError, problemOf } from '../../../runtime/base/errors.ts';
import { dnsListsOf, hiddenKey, judgeAnswer, queryName } from '../../inbound/inspect/client/dns-list.ts';
import type { Lookup } from '../dns/dns-lookup.ts';
import { type CheckContext, type CheckResult, type Finding, problem, skipped, warning } from './check.ts';

export async function checkDnsbl({ node, lookUp }: CheckContext): Promise<CheckResult> {
  // A node of an earlier version does not report the setting.
  const setting: string | undefined = (await node?.cluster())?.dnsbl;
  if (setting === undefined) return skipped('needs a running node, which knows spam.dnsbl');
  if (setting.includes(hiddenKey))
    return skipped('needs the permission settings.write, because a list has an access key');
  const zones = [...new Set(dnsListsOf(setting).map(({ zone }) => zone))];
  if (zones.length === 0) return skipped('spam.dnsbl names no list');
  const findings = await Promise.all(zones.map((zone) => testList(zone, lookUp)));
  return { summary: zones.join(', '), findings: findings.flat() };
}

export async function testList(zone: string, lookUp: Lookup): Promise<Finding[]> {
  const remove = 'check the name of the list, or remove it from spam.dnsbl';
  try {
    const [always, never] = await Promise.all([
      lookUp('A', queryName('127.0.0.2', zone)),
      lookUp('A', queryName('127.0.0.1', zone)),
    ]);
    const answers = [always, never].map((records) => judgeAnswer({ filter: null }, records));
    const records = [...new Set([...always, ...never])].join(', ');
    if (answers.includes('invalid')) {
      const what = `${zone} answers ${records}, which is outside 127.0.0.0/8, so it is ignored`;
      return [warning('dnsblInvalidAnswer', what, `use a resolver that does not rewrite answers, or ${remove}`)];
    }
    if (answers[1] === 'listed') {
      return [problem('dnsblListsAll', `${zone} lists 127.0.0.1, so it probably lists every address`, remove)];
    }
    if (answers[0] === 'refused') {
      const fix =
        'set dns.servers to a resolver of your own instead of a public one, or get an access key from the list';
      return [warning('dnsblRefused', `${zone} refuses queries (${records}), so it is ignored`, fix)];
    }
    if (answers[0] === 'listed') return [];
    return [warning('dnsblNoTestEntry', `${zone} does not list the test address 127.0.0.2`, remove)];
  } catch (error) {
    if (!(error instanceof OperationError)) throw error;
    return [warning('dnsblUnreachable', problemOf(error.data), `check dns.servers; ${remove}`)];
  }
}
