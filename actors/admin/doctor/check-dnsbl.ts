/** The check `dnsbl`: asks each list of `spam.dnsbl` and `spam.uribl` for its test entries (RFC 5782 §5), through the node's resolvers. */
import { OperationError, problemOf } from '../../../runtime/base/errors.ts';
import {
  dnsListsOf,
  hiddenKey,
  judgeAnswer,
  type ListSetting,
  listSettings,
  queryName,
  withoutAccessKeys,
} from '../../inbound/inspect/client/dns-list.ts';
import type { Lookup } from '../dns/dns-lookup.ts';
import { isZoneOf, listPresets } from '../spam/list-presets.ts';
import { type CheckContext, type CheckResult, type Finding, problem, skipped, warning } from './check.ts';

export async function checkDnsbl({ node, lookUp }: CheckContext): Promise<CheckResult> {
  // A node of an earlier version does not report the settings.
  const { dnsbl, uribl = '' }: { dnsbl?: string; uribl?: string } = (await node?.cluster()) ?? {};
  if (dnsbl === undefined) return skipped('needs a running node, which knows spam.dnsbl');
  if (`${dnsbl} ${uribl}`.includes(hiddenKey))
    return skipped('needs the permission settings.write, because a list has an access key');

  const lists = listSettings.flatMap((setting) => {
    const zones = new Set(dnsListsOf(setting === 'spam.dnsbl' ? dnsbl : uribl).map(({ zone }) => zone));
    return [...zones].map((zone) => ({ zone, setting }));
  });
  if (lists.length === 0) return skipped('spam.dnsbl and spam.uribl name no list');

  const findings = await Promise.all(lists.map(({ zone, setting }) => testList(zone, lookUp, setting)));
  return { summary: lists.map(({ zone }) => withoutAccessKeys(zone)).join(', '), findings: findings.flat() };
}

const testEntries = {
  'spam.dnsbl': { kind: 'address', listed: '127.0.0.2', unlisted: '127.0.0.1', nameOf: queryName },
  'spam.uribl': {
    kind: 'domain',
    listed: 'test',
    unlisted: 'invalid',
    nameOf: (domain: string, zone: string) => `${domain}.${zone}`,
  },
} as const;

/** The findings have no access key, because people paste them into requests for help. */
export async function testList(
  fullZone: string,
  lookUp: Lookup,
  setting: ListSetting = 'spam.dnsbl',
): Promise<Finding[]> {
  const zone = withoutAccessKeys(fullZone);
  const preset = listPresets.find((each) => isZoneOf(each, fullZone));
  if (preset !== undefined && preset.setting !== setting) {
    return [warning('dnsblWrongKind', `${zone} does not belong in ${setting}`, `move it to ${preset.setting}`)];
  }

  const { kind, listed, unlisted, nameOf } = testEntries[setting];
  const remove = `check the name of the list, or remove it from ${setting}`;
  const ask = (entry: string): ReturnType<Lookup> => lookUp('A', nameOf(entry, fullZone));
  try {
    const [standard, never] = await Promise.all([ask(listed), ask(unlisted)]);
    const always = standard.length === 0 && preset?.testDomain !== undefined ? await ask(preset.testDomain) : standard;
    const answers = [always, never].map((records) => judgeAnswer({ filter: null }, records));
    const records = [...new Set([...always, ...never])].join(', ');
    if (answers.includes('invalid')) {
      const what = `${zone} answers ${records}, which is outside 127.0.0.0/8, so it is ignored`;
      return [warning('dnsblInvalidAnswer', what, `use a resolver that does not rewrite answers, or ${remove}`)];
    }
    if (answers[1] === 'listed') {
      return [problem('dnsblListsAll', `${zone} lists "${unlisted}", so it probably lists every ${kind}`, remove)];
    }
    if (answers[0] === 'refused') {
      const fix =
        'set dns.servers to a resolver of your own instead of a public one, or get an access key from the list';
      return [warning('dnsblRefused', `${zone} refuses queries (${records}), so it is ignored`, fix)];
    }
    if (answers[0] === 'listed') return [];
    return [warning('dnsblNoTestEntry', `${zone} does not list the test ${kind} "${listed}"`, remove)];
  } catch (error) {
    if (!(error instanceof OperationError)) throw error;
    return [warning('dnsblUnreachable', withoutAccessKeys(problemOf(error.data)), `check dns.servers; ${remove}`)];
  }
}
