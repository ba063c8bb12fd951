/**
 * One pair of certificate files: a configured one or a self-signed one, reloaded when the files change.
 *
 * `current` is always a matching key and certificate. A new pair on disk is in use within seconds, and `changed` is called. An invalid
 * new pair is logged once and ignored. An invalid configured pair prevents the start: clients would notice a fallback to a
 * self-signed certificate long before the operator does.
 */
import type { Clock } from '../base/clock.ts';
import { errorData } from '../base/errors.ts';
import type { Random } from '../base/random.ts';
import { formatTime } from '../cli/units.ts';
import type { NodeProblem } from '../node/cluster-port.ts';
import type { Logger } from '../observe/logger.ts';
import { sealText } from '../store/sealing/sealed-text.ts';
import type { CertificatePem } from '../threads/control-channel.ts';
import {
  type CertificateFacts,
  type CertificatePaths,
  checkCertificate,
  ownCertificatePaths,
  ownKeyName,
  watchCertificate,
  writeCertificate,
} from './certificate-files.ts';
import {
  type CertificateUse,
  certificateProblems,
  isGenerated,
  readPair,
  unusableCertificate,
} from './certificate-problems.ts';
import { certificateUnreadable, extraCertificateUnusable } from './codes.ts';

/** The certificate in `ringpost status`. */
export interface CertificateSummary {
  readonly names: readonly string[];
  readonly expiresAt: string;
  readonly isGenerated: boolean;
}

export interface CertificateOptions extends CertificateUse {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Pick<Logger, 'info' | 'warn' | 'error'>;
  readonly changed: (pem: CertificatePem) => void;
}

/** A watch is only a hint, so the files are read from time to time anyhow. */
const pollMs = 30_000;
/** Two files are never replaced at once: the second gets this long to follow the first. */
const settleMs = 1_000;

/** @throws {OperationError} `badCertificate` when the configured pair cannot be used */
export async function openCertificate(options: CertificateOptions): Promise<NodeCertificate> {
  const paths = options.configured ?? ownCertificatePaths(options.dataPath);
  let pem: CertificatePem | undefined;
  try {
    pem = await readPair(options, paths);
  } catch (cause) {
    const why = cause instanceof Error ? cause.message : String(cause);
    if (options.isExtra === true) throw extraCertificateUnusable(paths, why);
    throw certificateUnreadable(`${paths.certificate} and ${paths.key}`, why);
  }
  if (pem === undefined) {
    const { makeSelfSigned } = await import('./self-signed.ts');
    pem = await makeSelfSigned(options.hostname, options.clock.nowMs(), options.random);
    await writeCertificate(paths, { ...pem, key: sealText(options.dataPath, ownKeyName, pem.key) });
    options.log.info({ path: paths.certificate }, 'created a self-signed certificate');
  }
  let facts: CertificateFacts;
  try {
    facts = checkCertificate(pem);
  } catch (error) {
    throw options.isExtra === true ? extraCertificateUnusable(paths, errorData(error).text) : error;
  }
  return new NodeCertificate(options, paths, pem, facts);
}

export class NodeCertificate {
  readonly #o: CertificateOptions;
  readonly #paths: CertificatePaths;
  readonly #endWatch: () => void;
  readonly #loggedCodes = new Set<string>();
  #current: CertificatePem;
  #facts: CertificateFacts;
  /** Why the files on disk are unusable, as logged. Empty if they are in use. */
  #badText = '';
  #lookAtMs = Number.POSITIVE_INFINITY;
  #cancelLook: (() => void) | undefined;
  #isClosed = false;

  constructor(options: CertificateOptions, paths: CertificatePaths, pem: CertificatePem, facts: CertificateFacts) {
    this.#o = options;
    this.#paths = paths;
    this.#current = pem;
    this.#facts = facts;
    this.#logProblems();
    this.#endWatch = watchCertificate(paths, () => this.#lookIn(settleMs));
    this.#lookIn(pollMs);
  }

  get current(): CertificatePem {
    return this.#current;
  }

  get facts(): CertificateFacts {
    return this.#facts;
  }

  get summary(): CertificateSummary {
    const { names, expiresMs } = this.#facts;
    return { names, expiresAt: formatTime(expiresMs), isGenerated: isGenerated(this.#facts, this.#o) };
  }

  problems(): NodeProblem[] {
    const inUse = certificateProblems(this.#facts, this.#o, this.#o.clock.nowMs());
    return this.#badText === '' ? inUse : [...inUse, unusableCertificate(this.#paths, this.#badText)];
  }

  close(): void {
    this.#isClosed = true;
    this.#endWatch();
    this.#cancelLook?.();
  }

  /** Reads the files now. Never fails. */
  async look(): Promise<void> {
    try {
      const pem = await readPair(this.#o, this.#paths);
      // Generated files that were deleted are generated again at the next start.
      this.#take(pem ?? this.#current);
    } catch (error) {
      this.#reportBad(error instanceof Error ? error.message : errorData(error).text);
    }
    if (this.#isClosed) return;
    this.#logProblems();
    this.#lookIn(pollMs);
  }

  #take(pem: CertificatePem): void {
    const { certificate, key } = this.#current;
    if (this.#isClosed) return;
    if (pem.certificate === certificate && pem.key === key) {
      this.#badText = '';
      return;
    }
    this.#facts = checkCertificate(pem);
    this.#current = pem;
    this.#badText = '';
    const { subject, expiresMs } = this.#facts;
    this.#o.log.info({ subject, expires: new Date(expiresMs).toISOString() }, 'loaded a new certificate');
    this.#loggedCodes.clear();
    this.#o.changed(pem);
  }

  #reportBad(text: string): void {
    if (text === this.#badText) return;
    this.#badText = text;
    const { certificate, key } = this.#paths;
    this.#o.log.error({ certificate, key, reason: text }, 'the new certificate is unusable; keeping the previous one');
  }

  /** Logs each problem once per certificate, including one that arises while the node runs. */
  #logProblems(): void {
    for (const { code, what, cure } of certificateProblems(this.#facts, this.#o, this.#o.clock.nowMs())) {
      if (!this.#loggedCodes.has(code)) this.#o.log.warn({ code, fix: cure }, what);
      this.#loggedCodes.add(code);
    }
  }

  /** An earlier look that is planned already stays: a busy directory must not put it off for ever. */
  #lookIn(delayMs: number): void {
    const atMs = this.#o.clock.monotonicMs() + delayMs;
    if (atMs >= this.#lookAtMs) return;
    this.#cancelLook?.();
    this.#lookAtMs = atMs;
    this.#cancelLook = this.#o.clock.after(delayMs, () => {
      this.#lookAtMs = Number.POSITIVE_INFINITY;
      void this.look();
    });
  }
}
