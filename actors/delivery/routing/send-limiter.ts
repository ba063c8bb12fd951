/**
 * Enforces the sending limits of an account before its message is committed. The count is shared by all nodes and protocols.
 *
 * A message is counted before its commit, so concurrent sessions cannot exceed a limit. One whose commit then fails stays counted,
 * but its retry is free.
 *
 * Each outside recipient counts for the account that chose it. A forward above a limit is replaced by a copy in the mailbox.
 * A group counts as its outside members, but as no more than a tenth of the limit, so that a list can be larger than the limit.
 */
import { readRecent } from '../../../runtime/actor/read-recent.ts';
import type { Clock } from '../../../runtime/base/clock.ts';
import { durationInSymbols } from '../../../runtime/base/durations.ts';
import { OperationError, refused, tryLater } from '../../../runtime/base/errors.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { type AccountFacts, accounts } from '../../directory/account/protocol.ts';
import { FeatureCheck } from '../../../runtime/node/feature-check.ts';
import { LiveSettings } from '../../base/live-settings.ts';
import { digest, fingerprintOf } from '../../mail/fingerprint.ts';
import {
  type BacklogPlace,
  inboundLimitOf,
  limitsOf,
  type Period,
  periods,
  sendLimits,
} from '../../directory/send-limit/protocol.ts';
import { submittingAccountOf } from '../../mail/message.ts';
import type { RemoteRecipient } from '../../mail/outgoing.ts';
import type { GroupTarget } from '../../mail/post.ts';
import { BacklogBounds } from './backlog-bounds.ts';
import { type CopiedMail, remoteShares, type RoutedRecipient } from './copies.ts';
import { MemberWalk } from './member-walk.ts';

interface Log {
  warn(fields: Readonly<Record<string, unknown>>, text: string): void;
}

const options = { principal: { kind: 'node', id: 'send-limiter' }, timeoutMs: 2_000 } as const;
/** Forwards stop at this share of the bound of queued mail, so that other senders cannot use up all of it. */
const forwardShare = 0.5;
/** A stolen password can post to a large list this many times within the smaller limit. */
const largePostsMax = 10;

interface Posted {
  readonly mail: CopiedMail;
  readonly groups: readonly GroupTarget[];
}

export const hasForwards = (routed: readonly RoutedRecipient[]): boolean =>
  routed.some(({ remote }) => remote.some(({ forwarder }) => forwarder !== undefined));

export class SendLimiter {
  readonly #core: CoreApi;
  readonly #log: Log;
  readonly #feature: FeatureCheck;
  readonly #level: FeatureCheck;
  readonly #settings: LiveSettings;
  readonly #bounds: BacklogBounds;

  constructor(core: CoreApi, clock: Clock, log: Log) {
    this.#core = core;
    this.#log = log;
    this.#feature = new FeatureCheck(core, clock, 'accountLimits');
    this.#level = new FeatureCheck(core, clock, '0.2.0');
    this.#settings = new LiveSettings(core);
    this.#bounds = new BacklogBounds(core, clock, this.#settings.read);
  }

  /** False until all nodes count queued and scheduled mail by account. */
  countsBacklog(): Promise<boolean> {
    return this.#level.isOn();
  }

  /**
   * Charges the submitter, if it is an account, and then continues as `chargeForwards`.
   * @throws {OperationError} `sendLimitReached` (transient), `aboveSendLimit`, or a transient error if the count is unavailable
   */
  async chargeSubmission(
    account: AccountFacts | undefined,
    mail: CopiedMail,
    routed: readonly RoutedRecipient[],
  ): Promise<readonly RoutedRecipient[]> {
    const { envelope, receivedAtMs } = mail.message;
    const isScheduled = (envelope.tracking?.notBeforeMs ?? 0) > receivedAtMs;
    const groups = routed.flatMap((each) => each.groups ?? []);
    const isOutbound =
      groups.length > 0 ||
      routed.some(({ remote }) => remote.some(({ forwarder }) => forwarder === undefined)) ||
      (hasForwards(routed) && byForwarder(mail, routed).has(undefined));
    if (account !== undefined && (isScheduled || isOutbound) && (await this.#feature.isOn())) {
      await this.#settings.load();
      const refusal =
        (isScheduled ? await this.#checkBacklog(account, 'scheduled') : null) ??
        (isOutbound ? await this.#checkBacklog(account, 'queued') : null) ??
        (await this.#charge(account, () => byForwarder(mail, routed).get(undefined) ?? [], false, { mail, groups }));
      if (refusal !== null) throw refusal;
    }
    return this.chargeForwards(mail, routed);
  }

  /**
   * Charges the accounts that forward the message. Returns `routed` itself if all of them are within their limits.
   * A forward whose count is unavailable is not charged, so that incoming mail does not depend on the shard of that count.
   */
  async chargeForwards<Routed extends RoutedRecipient>(
    mail: CopiedMail,
    routed: readonly Routed[],
  ): Promise<readonly Routed[]> {
    if (!hasForwards(routed)) return routed;
    const isInbound = submittingAccountOf(mail.message.envelope) === null;
    const checks = [...byForwarder(mail, routed)].map(async ([accountId, recipients]): Promise<AccountFacts[]> => {
      try {
        return accountId === undefined ? [] : await this.#chargeForwarder(accountId, recipients, isInbound);
      } catch (error) {
        if (!(error instanceof OperationError && error.transient)) throw error;
        this.#log.warn({ accountId, code: error.code }, 'forwarded without checking the sending limits');
        return [];
      }
    });
    const limited = (await Promise.all(checks)).flat();
    return limited.length === 0 ? routed : routed.map((each) => withoutForwardsOf(limited, each));
  }

  /** Charges the account whose script sends the message to groups. Returns false if it has reached a limit. */
  async chargeRedirectedPost(accountId: string, posted: Posted): Promise<boolean> {
    const isInbound = submittingAccountOf(posted.mail.message.envelope) === null;
    return (await this.#chargeForwarder(accountId, [], isInbound, posted)).length === 0;
  }

  /** Returns the account if it has reached a limit. */
  async #chargeForwarder(
    accountId: string,
    recipients: readonly RemoteRecipient[],
    isInbound: boolean,
    posted?: Posted,
  ): Promise<AccountFacts[]> {
    if (!(await this.#feature.isOn())) return [];
    await this.#settings.load();
    const { value: account } = await readRecent(
      (how) => this.#core.query(accounts.ref(accountId), { kind: 'facts' } as const, { ...options, ...how }),
      ({ exists }) => exists,
    );
    if (!account.exists) return [];
    const refusal =
      (await this.#checkBacklog(account, 'queued', forwardShare)) ??
      (await this.#charge(account, () => recipients, isInbound, posted));
    return refusal === null ? [] : [account];
  }

  async #checkBacklog(account: AccountFacts, place: BacklogPlace, share = 1): Promise<OperationError | null> {
    const setting = (await this.countsBacklog()) ? await this.#bounds.reached(account.accountId, place, share) : null;
    if (setting === null) return null;
    this.#log.warn({ account: account.address, setting }, 'sending limit reached');
    return tryLater('sendLimitReached', {
      problem: `This account has as much ${place} mail as ${setting} allows.`,
      fix: 'try again when some of it has been sent, or ask the operator to raise that setting.',
    });
  }

  /** Returns the refusal, or null if the recipients were counted. They are not computed for an account without limits. */
  async #charge(
    account: AccountFacts,
    charged: () => readonly RemoteRecipient[],
    isInbound: boolean,
    posted: Posted | undefined,
  ): Promise<OperationError | null> {
    const limits = limitsOf(account.sendLimits, this.#settings.read);
    if (limits.hour === 0 && limits.day === 0) return null;
    const fingerprints = charged().map(({ fingerprint }) => fingerprint);
    let recipients = fingerprints.length;
    if (posted !== undefined && posted.groups.length > 0) {
      const { contentHash, message } = posted.mail;
      const origin = { reversePath: message.envelope.reversePath, messageId: message.header.messageId, contentHash };
      const countMax = Math.ceil(Math.min(limits.hour || Infinity, limits.day || Infinity) / largePostsMax);
      const walk = new MemberWalk(this.#core, options);
      for (const groupId of new Set(posted.groups.map((group) => group.groupId))) {
        recipients += await walk.outsideCount(groupId, countMax);
        fingerprints.push(fingerprintOf({ ...origin, recipient: `group ${groupId}` }));
      }
    }
    if (recipients === 0) return null;
    const tooSmall = periods.find((period) => limits[period] !== 0 && recipients > limits[period]);
    if (tooSmall !== undefined) return aboveSendLimit(recipients, limits[tooSmall], tooSmall);
    const fingerprint = fingerprints.every((each) => each !== null) ? digest(fingerprints.sort()) : null;
    const answer = await this.#core.ask(
      isInbound ? inboundLimitOf(account.accountId) : sendLimits.ref(account.accountId),
      { kind: 'charge', recipients, fingerprint, limits },
      { principal: { kind: 'account', id: account.accountId } },
    );
    if (answer.exceeded === null) return null;
    const { exceeded: period, retryAfterMs } = answer;
    this.#core.count('ringpost_send_limit_refusals_total', { period }, 1);
    this.#log.warn({ account: account.address, period, limit: limits[period] }, 'sending limit reached');
    return sendLimitReached(limits[period], period, retryAfterMs);
  }

  stop(): void {
    this.#settings.stop();
  }
}

const byForwarder = (
  mail: CopiedMail,
  routed: readonly RoutedRecipient[],
): Map<string | undefined, RemoteRecipient[]> =>
  Map.groupBy(
    remoteShares(mail, routed).flatMap(({ recipients }) => recipients),
    ({ forwarder }) => forwarder,
  );

function withoutForwardsOf<Routed extends RoutedRecipient>(limited: readonly AccountFacts[], routed: Routed): Routed {
  const concerned = limited.filter(({ accountId }) => routed.remote.some(({ forwarder }) => forwarder === accountId));
  if (concerned.length === 0) return routed;
  const remote = routed.remote.filter(({ forwarder }) => !concerned.some(({ accountId }) => accountId === forwarder));
  const keepingMailboxIds = concerned.map(({ mailboxId }) => mailboxId);
  return {
    ...routed,
    remote,
    keepingMailboxIds,
    mailboxIds: [...new Set([...routed.mailboxIds, ...keepingMailboxIds])],
  };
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
