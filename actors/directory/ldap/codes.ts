/** The errors of the LDAP client. Each names the step that failed and the setting that repairs it. */
import { type OperationError, refused, tryLater } from '../../../runtime/base/errors.ts';
import type { LdapConfig } from './settings.ts';

/** The result of an operation (RFC 4511 §4.1.9). */
export interface LdapResult {
  readonly code: number;
  readonly diagnostic: string;
}

/** Makes text from the directory safe for a terminal and a log. */
export const printable = (text: string): string =>
  text
    .slice(0, 300)
    .replaceAll(/\p{Cc}/gu, ' ')
    .trim();

/** The results that an operator is likely to meet (RFC 4511 Appendix A.2). */
const resultNames: Readonly<Record<number, string>> = {
  1: 'operations error',
  2: 'protocol error',
  3: 'time limit exceeded',
  4: 'size limit exceeded',
  8: 'stronger authentication required',
  10: 'referral',
  11: 'administrative limit exceeded',
  13: 'confidentiality required',
  19: 'constraint violation',
  32: 'no such object',
  34: 'invalid DN syntax',
  48: 'inappropriate authentication',
  49: 'invalid credentials',
  50: 'insufficient access rights',
  51: 'busy',
  52: 'unavailable',
  53: 'unwilling to perform',
};

function resultText({ code, diagnostic }: LdapResult): string {
  const name = resultNames[code];
  const result = name === undefined ? `result ${code}` : `${name}, result ${code}`;
  return diagnostic === '' ? result : `${result}: ${printable(diagnostic)}`;
}

const reasonOf = (error: unknown): string => (error as NodeJS.ErrnoException).code ?? printable(String(error));

export const ldapNotSet = (key: string, example: string): OperationError =>
  refused('ldapNotSet', { problem: `${key} is not set.`, fix: `run "ringpost set ${key} ${example}".` });

export const ldapCaFileUnusable = (path: string, reason: string): OperationError =>
  refused('ldapCaFileUnusable', {
    problem: `Cannot use ldap.caFile ${path}: ${reason}.`,
    fix: 'put the PEM certificate of the authority at that path on every node, readable by the user of Ringpost.',
  });

export const ldapCertFileUnusable = ({ certFile, keyFile }: LdapConfig, error: unknown): OperationError =>
  refused('ldapCertFileUnusable', {
    problem: `Cannot use the client certificate ${certFile} with the key ${keyFile} (${reasonOf(error)}).`,
    fix: 'set ldap.certFile and ldap.keyFile to a PEM certificate and its unencrypted key, readable by the user of Ringpost on every node.',
  });

export function connectFailure(url: string, error: unknown): OperationError {
  const reason = reasonOf(error);
  if (reason === 'ENOTFOUND' || reason === 'EAI_AGAIN') {
    return tryLater('ldapNameUnknown', {
      problem: `The host name of ${url} does not resolve (${reason}).`,
      fix: 'correct ldap.url, or let this machine use the name servers that know the directory.',
    });
  }
  return tryLater('ldapUnreachable', {
    problem: `Cannot connect to ${url} (${reason}).`,
    fix: 'check that the server runs, that no firewall blocks it, and the port in ldap.url (ldaps: 636, ldap: 389).',
  });
}

export function tlsFailure(url: string, error: unknown): OperationError {
  const reason = reasonOf(error);
  const untrusted = (problem: string, fix: string): OperationError =>
    refused('ldapCertificateRejected', { problem: `The certificate of ${url} ${problem}.`, fix }, error);
  if (reason === 'ERR_TLS_CERT_ALTNAME_INVALID') {
    const { cert } = error as { cert?: { subjectaltname?: string; subject?: { CN?: string | string[] } } };
    const names = printable(cert?.subjectaltname ?? [cert?.subject?.CN ?? 'none'].flat().join(', '));
    return untrusted(`is for other names (${names})`, 'use one of those names in ldap.url.');
  }
  if (reason === 'CERT_HAS_EXPIRED' || reason === 'CERT_NOT_YET_VALID') {
    return untrusted(`is not valid now (${reason})`, 'renew it, or correct the clock of this machine.');
  }
  if (/_ALERT_.*(?:CERTIFICATE|UNKNOWN_CA)/.test(reason)) return closedAfterHandshake(url, reason);
  if (/^(?!ERR_).*(?:CERT|SIGNATURE|INVALID_(?:CA|PURPOSE))/.test(reason)) {
    return untrusted(`is not trusted (${reason})`, 'set ldap.caFile to a PEM file with the authority that issued it.');
  }
  return tryLater('ldapTlsFailed', {
    problem: `The TLS handshake with ${url} failed (${reason}).`,
    fix: 'use ldaps:// for port 636 and ldap:// for port 389, and check that the server has a certificate and TLS 1.2.',
  });
}

/** In TLS 1.3, a server checks the client's certificate only after the client has finished its handshake. */
export const closedAfterHandshake = (url: string, reason: string): OperationError =>
  tryLater('ldapConnectionLost', {
    problem: `The connection to ${url} ended before its first answer over TLS: ${reason}.`,
    fix: "if the server requires a client certificate, set ldap.certFile and ldap.keyFile to one that it trusts. Otherwise check the server's log.",
  });

export const startTlsRefused = (url: string, result: LdapResult): OperationError =>
  refused('ldapTlsFailed', {
    problem: `${url} does not offer StartTLS (${resultText(result)}), and passwords are never sent without TLS.`,
    fix: 'give the server a certificate, or use its ldaps:// port in ldap.url.',
  });

export const ldapTimeout = (url: string, timeoutMs: number): OperationError =>
  tryLater('ldapTimeout', {
    problem: `${url} did not answer within ${Math.round(timeoutMs)} ms.`,
    fix: 'check the server and any firewall before it, or raise ldap.timeout.',
  });

export const ldapConnectionLost = (url: string, reason: string): OperationError =>
  tryLater('ldapConnectionLost', {
    problem: `The connection to ${url} ended: ${reason}.`,
    fix: "try again. If it recurs, check the server's log, and that the scheme in ldap.url suits the port.",
  });

export const ldapIncomplete = (problem: string, fix = 'try again.'): OperationError =>
  tryLater('ldapIncomplete', { problem, fix });

export const ldapBadFilter = (filter: string): OperationError =>
  refused('ldapBadFilter', {
    problem: `${filter} is not a valid LDAP filter.`,
    fix: 'correct ldap.userFilter, ldap.groupFilter, ldap.contactFilter or ldap.disabledFilter. In a value, write ( as \\28 and ) as \\29.',
  });

export const ldapReferral = (base: string, target: string): OperationError =>
  refused('ldapReferral', {
    problem: `A part of ${base} is on another server (${printable(target)}), so the listing would be incomplete.`,
    fix: 'narrow ldap.baseDn, or run "ringpost set ldap.referrals ignore". A global catalog (port 3269) has all domains, but not the expiry of accounts.',
  });

export const ldapNoId = (dn: string, attribute: string): OperationError =>
  refused('ldapNoId', {
    problem: `${printable(dn)} has no usable ${attribute}, so it cannot be told from a leaver.`,
    fix: 'check ldap.preset and ldap.idAttribute, and let ldap.bindDn read that attribute.',
  });

const busy = (url: string, result: LdapResult): OperationError =>
  tryLater('ldapServerFailed', {
    problem: `${url} could not answer (${resultText(result)}).`,
    fix: "try again. If it recurs, check the server's log.",
  });

/** Active Directory gives the reason for result 49 as a Windows error number. */
const windowsReasons: Readonly<Record<string, string>> = {
  '532': 'renew its expired password',
  '533': 'enable the account',
  '701': 'extend the expired account',
  '773': 'clear "must change password" on the account',
  '775': 'unlock the account',
};

export function bindFailure(url: string, { bindDn }: LdapConfig, result: LdapResult): OperationError {
  const problem = `${url} rejected the bind as ${bindDn} (${resultText(result)}).`;
  if (result.code === 8 || result.code === 13) {
    return refused('ldapTlsFailed', { problem, fix: 'the server requires TLS: use ldaps://, or set ldap.caFile.' });
  }
  if (![19, 32, 34, 48, 49, 50, 53].includes(result.code)) return busy(url, result);
  const fix = windowsReasons[/\bdata (\w+)/.exec(result.diagnostic)?.[1] ?? ''];
  return refused('ldapBindRefused', {
    problem,
    fix: `${fix ?? 'check that ldap.bindDn is the full DN of the service account, and set ldap.bindPassword again'}.`,
  });
}

export function searchFailure(url: string, base: string, result: LdapResult): OperationError {
  const said = resultText(result);
  if (result.code === 3 || result.code === 4 || result.code === 11) {
    return refused('ldapLimitExceeded', {
      problem: `${url} ended the listing at one of its limits (${said}).`,
      fix:
        result.code === 4
          ? 'lift the size limit for ldap.bindDn. In OpenLDAP, add to olcLimits: dn.exact="BIND_DN" size.prtotal=unlimited'
          : "lower ldap.pageSize, or raise the server's time and search limits for ldap.bindDn.",
    });
  }
  if (result.code === 10 || result.code === 32 || result.code === 34) {
    return refused('ldapNoSuchBase', {
      problem: `${url} does not hold ${printable(base)}, or hides it (${said}).`,
      fix: 'correct ldap.baseDn or ldap.groupBaseDn, and let ldap.bindDn read it.',
    });
  }
  if (![1, 8, 13, 48, 50].includes(result.code)) return busy(url, result);
  return refused('ldapSearchRefused', {
    problem: `${url} rejected the search below ${printable(base)} (${said}).`,
    fix: 'set ldap.bindDn and ldap.bindPassword to an account that may read it.',
  });
}
