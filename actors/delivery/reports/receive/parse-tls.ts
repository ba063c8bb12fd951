/** Parses a TLS report (RFC 8460 §4.4). Unknown fields are ignored. */
import {
  badReport,
  domainOf,
  type ParsedReport,
  parseLimits,
  periodOf,
  requiredText,
  type TlsRow,
  textOf,
  wholeNumberOf,
} from './parsed-report.ts';

const policiesMax = 100;

const field = (object: unknown, name: string): unknown => (object as Record<string, unknown> | null)?.[name];
const listOf = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : []);

/** Returns one report for each policy domain. @throws {OperationError} `badReport` */
export function parseTls(bytes: Uint8Array): ParsedReport[] {
  const report = parseJson(bytes);
  const policies = listOf(field(report, 'policies')).map(policyOf);
  if (policies.length === 0 || policies.length > policiesMax)
    throw badReport(`it must have 1 to ${policiesMax} policies`);
  if (policies.reduce((sum, { rows }) => sum + rows.length, 0) > parseLimits.rowsMax) {
    throw badReport(`it has more than ${parseLimits.rowsMax} failure details`);
  }
  const timeMs = (name: string): number => Date.parse(textOf(field(field(report, 'date-range'), name)));
  return [...Map.groupBy(policies, ({ domain }) => domain)].map(([domain, group]) => ({
    type: 'tls',
    domain,
    organization: textOf(field(report, 'organization-name')),
    contact: textOf(field(report, 'contact-info')),
    reportId: requiredText(field(report, 'report-id'), 'report-id'),
    ...periodOf(timeMs('start-datetime'), timeMs('end-datetime')),
    policy: textOf([...new Set(group.map(({ policyType }) => policyType))].join(', ')),
    passed: group.reduce((sum, { passed }) => sum + passed, 0),
    failed: group.reduce((sum, { failed }) => sum + failed, 0),
    rows: group.flatMap(({ rows }) => rows).sort((a, b) => b.count - a.count),
  }));
}

function policyOf(entry: unknown) {
  const policy = field(entry, 'policy');
  const policyType = textOf(field(policy, 'policy-type'));
  const total = (name: string): number => wholeNumberOf(field(field(entry, 'summary'), name), name);
  const rowOf = (failure: unknown): TlsRow => ({
    policyType,
    resultType: textOf(field(failure, 'result-type')),
    count: wholeNumberOf(field(failure, 'failed-session-count'), 'failed-session-count'),
    mxHost: textOf(field(failure, 'receiving-mx-hostname')),
    receivingIp: textOf(field(failure, 'receiving-ip')),
    sendingIp: textOf(field(failure, 'sending-mta-ip')),
    reason: textOf(field(failure, 'failure-reason-code') ?? field(failure, 'additional-information')),
  });
  return {
    domain: domainOf(field(policy, 'policy-domain'), 'policy-domain'),
    policyType,
    passed: total('total-successful-session-count'),
    failed: total('total-failure-session-count'),
    rows: listOf(field(entry, 'failure-details')).map(rowOf),
  };
}

function parseJson(bytes: Uint8Array): unknown {
  if (bytes.length > parseLimits.jsonBytesMax) throw badReport(`it has more than ${parseLimits.jsonBytesMax} bytes`);
  const text = new TextDecoder().decode(bytes);
  checkNesting(text);
  try {
    return JSON.parse(text);
  } catch (error) {
    throw badReport(`its JSON is malformed (${textOf((error as Error).message)})`);
  }
}

/** Runs before the parser, which would need far more memory for empty objects than their text has. */
function checkNesting(text: string): void {
  let [depth, containers, isInString] = [0, 0, false];
  for (let at = 0; at < text.length; at++) {
    const character = text[at];
    if (character === '"') isInString = !isInString;
    else if (isInString) at += Number(character === '\\');
    else if (character === '}' || character === ']') depth--;
    else if (character === '{' || character === '[') {
      if (++depth > parseLimits.depthMax) throw badReport('its values are nested too deeply');
      if (++containers > 2 * parseLimits.rowsMax) throw badReport('it has too many values');
    }
  }
}
