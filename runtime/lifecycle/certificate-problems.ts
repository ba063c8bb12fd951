/**
 * Finds what is wrong with a TLS certificate, for `status` and `config check`.
 *
 * A generated self-signed certificate is the default, and no client can verify it. Neither its issuer nor its name is therefore a
 * problem, but its expiry is: a client that was told to trust it rejects it then.
 */
import { dirname } from 'node:path';
import { formatTime } from '../cli/units.ts';
import type { NodeProblem } from '../node/cluster-port.ts';
import { isSealedText, openTextIfUnlocked } from '../store/sealing/sealed-text.ts';
import type { CertificatePem } from '../threads/control-channel.ts';
import { readAcmeCopy } from './acme-certificates.ts';
import {
  type CertificateFacts,
  type CertificatePaths,
  checkCertificate,
  checkCertificateAlone,
  ownCertificatePaths,
  ownKeyName,
  readCertificate,
  readCertificateIfThere,
} from './certificate-files.ts';

export interface CertificateUse {
  /** The node's data directory. It holds the certificate if none is configured. */
  readonly dataPath: string;
  readonly configured?: CertificatePaths | undefined;
  /** The files of `tls.extraCertificates`. */
  readonly extras?: readonly CertificatePaths[];
  /** Set if `configured` is one of those files. */
  readonly isExtra?: boolean;
  readonly hostname: string;
  /** Whether a certificate other than the generated one covers `hostname`. */
  readonly isHostnameCovered?: () => boolean;
  /** An expiry within this time is reported. */
  readonly expiryWarnMs: number;
}

const dayMs = 24 * 3_600_000;
const namesShownMax = 5;

interface TlsKeys {
  readonly data: string;
  readonly hostname: string;
  readonly tls: CertificatePaths & {
    readonly expiryWarnDays: number;
    readonly extraCertificates: readonly CertificatePaths[];
  };
}

export function certificateUseOf({ data, hostname, tls }: TlsKeys): CertificateUse {
  const { certificate, key, expiryWarnDays, extraCertificates: extras } = tls;
  const configured = certificate === '' ? undefined : { certificate, key };
  return { dataPath: data, configured, extras, hostname, expiryWarnMs: expiryWarnDays * dayMs };
}

export const extraUses = ({ dataPath, hostname, expiryWarnMs, extras = [] }: CertificateUse): CertificateUse[] =>
  extras.map((configured) => ({ dataPath, hostname, expiryWarnMs, configured, isExtra: true }));

/** An operator may also put an issued certificate in the place of the generated one. */
export const isGenerated = (facts: CertificateFacts, use: CertificateUse): boolean =>
  use.configured === undefined && facts.isSelfSigned;

export function certificateProblems(facts: CertificateFacts, use: CertificateUse, nowMs: number): NodeProblem[] {
  const isCovered = use.isExtra === true || use.isHostnameCovered?.() === true;
  // No client sees the generated certificate then.
  if (isGenerated(facts, use) && isCovered) return [];
  const { certificate: path } = use.configured ?? ownCertificatePaths(use.dataPath);
  const renew = isGenerated(facts, use)
    ? `set tls.certificate and tls.key, or delete ${dirname(path)} and restart to generate a new self-signed certificate`
    : `renew ${path} and its key; a running node reloads them`;
  const found: NodeProblem[] = [];
  const add = (code: string, state: string, cure: string): void =>
    void found.push({ code, what: `the TLS certificate ${use.isExtra === true ? `${path} ` : ''}${state}`, cure });
  if (nowMs > facts.expiresMs) {
    add('certificateExpired', `expired at ${formatTime(facts.expiresMs)}`, renew);
  } else if (nowMs < facts.startsMs) {
    const fix = `check the clock, or replace ${path} with a certificate that is valid now`;
    add('certificateNotYetValid', `is not valid before ${formatTime(facts.startsMs)}`, fix);
  } else if (facts.expiresMs - nowMs < use.expiryWarnMs) {
    add('certificateExpiring', `expires soon, at ${formatTime(facts.expiresMs)}`, renew);
  }
  if (!isGenerated(facts, use) && !isCovered && !facts.covers(use.hostname)) {
    const names = [...facts.names.slice(0, namesShownMax), ...(facts.names.length > namesShownMax ? ['…'] : [])];
    const fix = `replace ${path} with a certificate for ${use.hostname}, or set hostname to a name that it covers and restart`;
    add('certificateWrongName', `is for ${names.join(', ') || 'no host name'}, not for ${use.hostname}`, fix);
  }
  return found;
}

export const unusableCertificate = ({ certificate, key }: CertificatePaths, reason: string): NodeProblem => ({
  code: 'certificateUnusable',
  what: `the TLS certificate files are unusable, so the next start would fail: ${reason.replace(/\.$/, '')}`,
  cure: `put a matching PEM certificate and key into ${certificate} and ${key}, readable by the user of the node`,
});

/** Returns undefined if the node has yet to generate its certificate. @throws the error of the file system */
export async function readPair(use: CertificateUse, paths: CertificatePaths): Promise<CertificatePem | undefined> {
  const pem = await (use.configured === undefined ? readCertificateIfThere(paths) : readCertificate(paths));
  // A configured path may also lead to the key in the data directory, which the node encrypts.
  return pem && { ...pem, key: openTextIfUnlocked(use.dataPath, ownKeyName, pem.key) };
}

/** Checks the files that a node would load at its next start. */
export async function certificateFileProblems(use: CertificateUse, nowMs: number): Promise<NodeProblem[]> {
  const extras = await Promise.all(extraUses(use).map((each) => checkFiles(each, nowMs)));
  // An unreadable copy is no problem, because the node fetches the certificates again.
  const acme = await readAcmeCopy(use.dataPath).catch(() => []);
  const isHostnameCovered = (): boolean =>
    extras.some(({ facts }) => facts?.covers(use.hostname)) ||
    acme.some(({ name }) => name === use.hostname.toLowerCase());
  return [await checkFiles({ ...use, isHostnameCovered }, nowMs), ...extras].flatMap(({ problems }) => problems);
}

async function checkFiles(
  use: CertificateUse,
  nowMs: number,
): Promise<{ readonly facts?: CertificateFacts; readonly problems: NodeProblem[] }> {
  const paths = use.configured ?? ownCertificatePaths(use.dataPath);
  try {
    const pem = await readPair(use, paths);
    if (pem === undefined) return { problems: [] };
    // A command has not opened the store, so it cannot decrypt the node's own key.
    const facts = isSealedText(pem.key) ? checkCertificateAlone(pem.certificate) : checkCertificate(pem);
    return { facts, problems: certificateProblems(facts, use, nowMs) };
  } catch (error) {
    return { problems: [unusableCertificate(paths, error instanceof Error ? error.message : String(error))] };
  }
}
