/** Parses a DMARC aggregate report in the schema of RFC 9990 or RFC 7489. Unknown elements are ignored. */
import type { XmlElement } from '../../../../runtime/xml/reader.ts';
import {
  type AuthResult,
  badReport,
  type DmarcRow,
  domainOf,
  type ParsedReport,
  parseLimits,
  passesDmarc,
  periodOf,
  requiredText,
  textOf,
  totalOf,
  wholeNumberOf,
} from './parsed-report.ts';
import { readSections } from './xml-sections.ts';

type Parent = XmlElement | undefined;

const repeatsMax = 4;

const child = (parent: Parent, name: string): Parent => parent?.children.find((each) => each.name === name);
const children = (parent: Parent, name: string): XmlElement[] =>
  (parent?.children ?? []).filter((each) => each.name === name).slice(0, repeatsMax);
const text = (parent: Parent, name: string): string => textOf(child(parent, name)?.text);
const word = (parent: Parent, name: string): string => text(parent, name).toLowerCase();

/** @throws {OperationError} `badReport` */
export async function parseDmarc(bytes: Uint8Array, pause: () => Promise<void>): Promise<ParsedReport> {
  const rows: DmarcRow[] = [];
  let metadata: Parent;
  let published: Parent;
  const take = (section: XmlElement): void => {
    if (section.name === 'report_metadata') metadata ??= section;
    if (section.name === 'policy_published') published ??= section;
    if (section.name === 'record' && rows.push(rowOf(section)) > parseLimits.rowsMax) {
      throw badReport(`it has more than ${parseLimits.rowsMax} records`);
    }
  };
  await readSections(bytes, take, pause);
  const timeMs = (name: string): number => wholeNumberOf(text(child(metadata, 'date_range'), name), name) * 1000;
  const passed = totalOf(rows.filter(passesDmarc));
  return {
    type: 'dmarc',
    domain: domainOf(text(published, 'domain'), 'the domain of policy_published'),
    organization: text(metadata, 'org_name'),
    contact: text(metadata, 'email'),
    reportId: requiredText(text(metadata, 'report_id'), 'report_id'),
    ...periodOf(timeMs('begin'), timeMs('end')),
    policy: word(published, 'p'),
    passed,
    failed: totalOf(rows) - passed,
    rows: rows.sort((a, b) => Number(passesDmarc(a)) - Number(passesDmarc(b)) || b.count - a.count),
  };
}

function rowOf(record: XmlElement): DmarcRow {
  const [row, results] = [child(record, 'row'), child(record, 'auth_results')];
  const evaluated = child(row, 'policy_evaluated');
  const resultOf = (each: XmlElement): AuthResult => ({ domain: word(each, 'domain'), result: word(each, 'result') });
  return {
    sourceIp: word(row, 'source_ip'),
    count: wholeNumberOf(text(row, 'count'), 'the count of a record'),
    headerFrom: word(child(record, 'identifiers'), 'header_from'),
    disposition: word(evaluated, 'disposition'),
    isDkimAligned: word(evaluated, 'dkim') === 'pass',
    isSpfAligned: word(evaluated, 'spf') === 'pass',
    reasons: children(evaluated, 'reason').flatMap((reason) => word(reason, 'type') || []),
    dkim: children(results, 'dkim').map((each) => ({ ...resultOf(each), selector: text(each, 'selector') })),
    spf: children(results, 'spf').map(resultOf),
  };
}
