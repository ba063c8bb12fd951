/**
 * Enforces the sending limits of an account before its message is committed. The count is shared by all nodes and protocols.
 *
 * A message is counted before its commit, so concurrent sessions cannot exceed a limit. One whose commit then fails stays counted,
 * but its retry is free. An account without limits costs no query.
 */
import type { Clock } from '../../../runtime/base/clock.ts';
import { durationInSymbols } from '../../../runtime/base/durations.ts';
import { type OperationError, refused, tryLater } from '../../../runtime/base/errors.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import type { AccountFacts } from '../../directory/account/protocol.ts';
import { FeatureCheck } from '../../../runtime/node/feature-check.ts';
import { LiveSettings } from '../../base/live-settings.ts';
import { digest } from '../../mail/fingerprint.ts';
import { limitsOf, type Period, periods, sendLimits } from '../../directory/send-limit/protocol.ts';
import type { RemoteShare } from '../spool/protocol.ts';

interface Log {
  warn(fields: Readonly<Record<string, unknown>>, text: string): void;
}

export class SendLimiter {
  readonly #core: CoreApi;
  readonly #log: Log;
  readonly #feature: FeatureCheck;
  readonly #settings: LiveSettings;

  constructor(core: CoreApi, clock: Clock, log: Log) {
    this.#core = core;
    this.#log = log;
    this.#feature = new FeatureCheck(core, clock, 'accountLimits');
    this.#settings = new LiveSettings(core);
  }

  /** @throws {OperationError} `sendLimitReached` (transient), `aboveSendLimit`, or a transient error if the count is unavailable */
  async charge(account: AccountFacts, remote: readonly RemoteShare[]): Promise<void> {
    if (remote.length === 0 || !(await this.#feature.isOn())) return;
    await this.#settings.load();
    const limits = limitsOf(account.sendLimits, this.#settings.read);
    if (limits.hour === 0 && limits.day === 0) return;
    const fingerprints = remote.flatMap((share) => share.recipients.map(({ fingerprint }) => fingerprint));
    const recipients = fingerprints.length;
    const tooSmall = periods.find((period) => limits[period] !== 0 && recipients > limits[period]);
    if (tooSmall !== undefined) throw aboveSendLimit(recipients, limits[tooSmall], tooSmall);
    const fingerprint = fingerprints.every((each) => each !== null) ? digest(fingerprints.sort()) : null;
    const answer = await this.#core.ask(
      sendLimits.ref(account.accountId),
      { kind: 'charge', recipients, fingerprint, limits },
      { principal: { kind: 'account', id: account.accountId } },
    );
    if (answer.exceeded === null) return;
    const { exceeded: period, retryAfterMs } = answer;
    this.#core.count('ringpost_send_limit_refusals_total', { period }, 1);
    this.#log.warn({ account: account.address, period, limit: limits[period] }, 'sending limit reached');
    throw sendLimitReached(limits[period], period, retryAfterMs);
  }

  stop(): void {
    this.#settings.stop();
  }
}

const aboveSendLimit = (recipients: number, limit: number, period: Period): OperationError =>
  refused('aboveSendLimit', {
    problem: `The message has ${recipients} outside recipients, but this account may send to ${limit} per ${period}.`,
    fix: 'send it to fewer recipients, or ask the operator to raise the limit.',
  });

const sendLimitReached = (limit: number, period: Period, waitMs: number): OperationError =>
  tryLater('sendLimitReached', {
    problem: `This account has reached its limit of ${limit} outside recipients per ${period}.`,
    fix: `try again in ${durationInSymbols(Math.ceil(waitMs / 60_000) * 60_000)}, or ask the operator to raise the limit.`,
  });
