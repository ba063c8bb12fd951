/** Writes the Authentication-Results field (RFC 8601). Values that the client chose cannot add results or break the field. */
import type { ReverseDns, SpfCheck } from './client-checks.ts';
import type { Disposition } from './disposition.ts';
import type { Signatures } from './signatures.ts';

export interface Results extends Signatures {
  readonly clientAddress: string;
  readonly reverseDns: ReverseDns;
  readonly spf: SpfCheck;
  /** One for each author domain. Empty if From is unusable. */
  readonly dispositions: readonly Disposition[];
}

/** Why the policy of the domain was not the one that applied. */
const basisComments: Partial<Record<Disposition['basis'], string>> = {
  allowList: 'allow list',
  relayHost: 'relay host',
  trustedSealer: 'trusted forwarder',
  ownDomain: 'hosted domain',
};

export function resultsField(hostname: string, results: Results): string {
  const { clientAddress, reverseDns, spf, dkim, arc, dispositions } = results;
  const signatures = dkim.map(({ result, comment, domain, selector, signatureStart }) =>
    entry('dkim', result, comment, { 'header.d': domain, 'header.s': selector, 'header.b': signatureStart }),
  );
  const dmarc = dispositions.map(({ check: { result, published, policy, domain }, basis }) =>
    entry('dmarc', result, basisComments[basis] ?? null, {
      'header.from': domain,
      'policy.dmarc': published === null ? '' : (policy ?? ''),
    }),
  );
  return [
    `Authentication-Results: ${hostname}`,
    entry('iprev', reverseDns.result, reverseDns.name, { 'policy.iprev': clientAddress }),
    entry('spf', spf.result, null, { [`smtp.${spf.identity}`]: spf.domain }),
    ...(signatures.length === 0 ? ['dkim=none'] : signatures),
    ...(arc.result === 'none' ? [] : [entry('arc', arc.result, arc.sealer, { 'smtp.remote-ip': clientAddress })]),
    ...(dmarc.length === 0 ? ['dmarc=permerror (no usable From field)'] : dmarc),
  ].join(';\r\n\t');
}

function entry(method: string, result: string, comment: string | null, properties: Record<string, string>): string {
  const remark = comment === null ? [] : [`(${comment.slice(0, 253).replaceAll(/[^\w .:-]/g, '?')})`];
  const pairs = Object.entries(properties).flatMap(([name, value]) => (value === '' ? [] : `${name}=${quoted(value)}`));
  return [`${method}=${result}`, ...remark, ...pairs].join(' ');
}

/** `=` and `;` are replaced even inside quotes, because filters often search the field for text such as `dmarc=pass`. */
function quoted(value: string): string {
  return /^[\w.+-]+$/.test(value) ? value : `"${value.replaceAll(/[^\w.+/:-]/g, '?')}"`;
}
