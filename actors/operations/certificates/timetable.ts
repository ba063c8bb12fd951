/** Decides when a name is due and how long a failure delays it. The actor, the renewers and the status share these rules. */
import { dayMs, minuteMs } from '../../../runtime/base/durations.ts';
import type { CertificateFacts, Failure, NameRecord, Plan } from './protocol.ts';

/** Let's Encrypt allows five failed validations per name and hour, and one attempt can fail both challenge types. */
const nameBackoffMinutes = [15, 60, 120, 240, 360];
const caBackoffMinutes = [1, 2, 5, 15, 30, 60];
/** The longest rate limit of Let's Encrypt lasts a week. A wrong Retry-After must not suspend renewals for longer. */
const retryAfterMsMax = 7 * dayMs;

export const emptyRecord = (name: string): NameRecord => ({
  name,
  certificate: null,
  failure: null,
  validatedBy: null,
  isRequested: false,
  attemptedMs: 0,
});

/** Two thirds of the lifetime. */
export const renewalMs = ({ notBeforeMs, notAfterMs }: CertificateFacts): number =>
  notBeforeMs + Math.floor(((notAfterMs - notBeforeMs) * 2) / 3);

export const hasValidCertificate = ({ certificate }: NameRecord, nowMs: number): boolean =>
  certificate !== null && certificate.notAfterMs > nowMs;

/** A failure at another CA says nothing about the current one. */
export const failureUnder = (failure: Failure | null, plan: Plan): Failure | null =>
  failure?.plan.directory === plan.directory ? failure : null;

/** The time from which the name needs a new certificate, regardless of failures. */
export function neededMs({ certificate, isRequested }: NameRecord, plan: Plan): number {
  return isRequested || certificate?.directory !== plan.directory ? 0 : renewalMs(certificate);
}

/** The earliest time of the next attempt. */
export function dueMs(record: NameRecord, caFailure: Failure | null, plan: Plan): number {
  return Math.max(neededMs(record, plan), waitUntilMs(record.failure, plan), waitUntilMs(caFailure, plan));
}

function waitUntilMs(given: Failure | null, plan: Plan): number {
  const failure = failureUnder(given, plan);
  return failure !== null && (failure.isRateLimit || failure.plan.contact === plan.contact) ? failure.retryAtMs : 0;
}

/** @param count the failures in a row, from 1 */
export function backoffMs(scope: 'name' | 'ca', count: number, retryAfterMs: number | null): number {
  const minutes = scope === 'name' ? nameBackoffMinutes : caBackoffMinutes;
  const ownMs = minutes[Math.min(count, minutes.length) - 1]! * minuteMs;
  return Math.max(ownMs, Math.min(retryAfterMs ?? 0, retryAfterMsMax));
}

/** Returns the record without its attempts, or null if nothing in it is worth keeping. A running rate limit is kept. */
export function withdrawn(record: NameRecord, nowMs: number): NameRecord | null {
  const failure = record.failure?.isRateLimit === true && record.failure.retryAtMs > nowMs ? record.failure : null;
  if (failure === null && !hasValidCertificate(record, nowMs)) return null;
  return failure === record.failure && !record.isRequested ? record : { ...record, failure, isRequested: false };
}
