/**
 * Records the bounces and complaints that arrive for tracked mail.
 *
 * Only a valid signature ties a report to a recipient. The addresses and ids in its text never do, because anyone can write them.
 * The event log stores each type of report once per recipient, so a report that is sent again has no further effect.
 */
import type { AskOptions } from '../../../runtime/actor/actor.ts';
import type { Clock } from '../../../runtime/base/clock.ts';
import { tryLater } from '../../../runtime/base/errors.ts';
import { timeOfId } from '../../../runtime/base/ids.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { groups } from '../../directory/group/protocol.ts';
import { reportedFailure } from '../../mail/bounce/blame.ts';
import { parseReport } from '../../mail/bounce/parse-report.ts';
import type { Complaint, DeliveryReport } from '../../mail/bounce/report.ts';
import { parseSender } from '../../mail/address.ts';
import { firstListIndex, listOf } from '../../mail/tracking.ts';
import { eventLogOf, type LateOutcome, type MessageRecord } from '../event-log/protocol.ts';
import { clusterSettings } from '../../base/settings/protocol.ts';
import { looksSigned, type RecipientRef, type VerifiedPath, verifyReturnPath } from './address.ts';
import type { returnPathMetrics } from './metrics.ts';
import { returnPathSecretKey } from './settings.ts';

type Outcome = (typeof returnPathMetrics.counters.ringpost_return_path_reports_total.values)[number];

const options: AskOptions = { principal: { kind: 'node', id: 'return-path' }, timeoutMs: 20_000 };
/** The event log learns of a message by a notice, which a fast bounce can overtake. */
const noticeMsMax = 600_000;
const settingsCacheMs = 1_000;

export class BounceIntake {
  readonly #core: CoreApi;
  readonly #clock: Clock;
  #secrets: readonly string[] = [];
  #forwardsReports = true;
  #readAtMs = Number.NEGATIVE_INFINITY;

  constructor(core: CoreApi, clock: Clock) {
    this.#core = core;
    this.#clock = clock;
  }

  /**
   * Returns the original reverse-path of a signed address. Returns null if the address is not valid, or if it does not contain the
   * sender and the message has left the event log. Returns '' for list mail, whose reports are recorded and never delivered.
   * @throws {OperationError} transient
   */
  async senderOf(address: string): Promise<string | null> {
    const path = await this.#verify(address);
    if (path === null) this.#count('invalid');
    return path === null ? null : isOfList(path) ? '' : await this.#originalOf(path);
  }

  /**
   * Commits the events that an inbound message reports.
   * @param recipients its envelope recipients
   * @throws {OperationError} transient
   */
  async take(bytes: Uint8Array, recipients: readonly string[]): Promise<TakenReport> {
    const signed = await this.#verifyAll(recipients);
    const report = parseReport(bytes);
    const handled = new Set<string>();
    if (report.kind === 'complaint') {
      // A complaint usually goes to the address of a feedback loop, and has the signed path only inside.
      const [path] = [...(await this.#verifyAll(report.original.returnPaths)).values(), ...signed.values()];
      if (path !== undefined && (await this.#record(path, complaintOutcome(report)))) {
        for (const address of signed.keys()) handled.add(address);
      }
    } else {
      for (const [address, path] of signed) {
        if (report.kind !== 'bounce') this.#count(report.kind === 'delay' ? 'delay' : 'other');
        else if (await this.#record(path, await this.#bounceOutcome(path, report))) handled.add(address);
        if (report.kind === 'delay') handled.add(address);
      }
    }
    const senders = new Map<string, string | null>();
    for (const [address, path] of signed) {
      if (isOfList(path)) handled.add(address);
      senders.set(address, isOfList(path) ? null : await this.#originalOf(path));
    }
    return { handled, senders, signed, isForwarded: this.#forwardsReports };
  }

  /** Returns a null submitter if the message is not in the event log. @throws {OperationError} transient */
  async originOf({
    mailId,
  }: RecipientRef): Promise<{ readonly submitter: string | null; readonly acceptedMs: number }> {
    const record = await this.#core.query(eventLogOf(mailId), { kind: 'message', mailId } as const, options);
    return { submitter: record?.mail.tracking.sender ?? null, acceptedMs: timeOfId(mailId) };
  }

  async #originalOf(path: VerifiedPath): Promise<string | null> {
    return path.original ?? (await this.#messageOf(path))?.mail.reversePath ?? null;
  }

  async #verifyAll(addresses: readonly string[]): Promise<ReadonlyMap<string, VerifiedPath>> {
    const paths = new Map<string, VerifiedPath>();
    for (const address of addresses.filter(looksSigned)) {
      const path = await this.#verify(address);
      if (path !== null) paths.set(address, path);
    }
    return paths;
  }

  async #verify(address: string): Promise<VerifiedPath | null> {
    const isCached = this.#clock.monotonicMs() - this.#readAtMs < settingsCacheMs;
    const cached = isCached ? verifyReturnPath(address, this.#secrets, this.#clock.nowMs()) : null;
    if (cached !== null) return cached;
    // An address is rejected only with current secrets: it may be signed by one that was just created.
    const settings = await this.#core.query(clusterSettings, { kind: 'all', withSecrets: true } as const, options);
    this.#secrets = settings[returnPathSecretKey]?.value.match(/\S+/g) ?? [];
    this.#forwardsReports = settings['bounces.forward']?.value !== 'false';
    this.#readAtMs = this.#clock.monotonicMs();
    return verifyReturnPath(address, this.#secrets, this.#clock.nowMs());
  }

  async #bounceOutcome(path: RecipientRef, report: DeliveryReport): Promise<LateOutcome> {
    const record = await this.#messageOf(path);
    const recipient = record?.member ?? record?.recipients[path.index] ?? '';
    const entry = reportedFailure(report, recipient, record?.mail.reversePath ?? '');
    const { class: kind, reason, code, enhanced, text } = entry;
    return { type: 'bounced', class: kind, reason, ...(code > 0 && { code }), enhanced, text, isLate: true };
  }

  /** Returns false if the message has left the event log. */
  async #record({ mailId, index }: RecipientRef, outcome: LateOutcome): Promise<boolean> {
    const command = { kind: 'addLate', mailId, index, outcome } as const;
    const answer = await this.#core.ask(eventLogOf(mailId), command, options);
    const { status } = answer;
    if (answer.status === 'unknown') this.#requireOld(mailId);
    // Also for a duplicate, which may be the retry of a report that failed here.
    else if (outcome.type === 'complained') await this.#leaveList(answer.mail.tracking.sender, answer.recipient);
    const added = outcome.type === 'bounced' ? 'bounce' : 'complaint';
    this.#count(status === 'added' ? added : status === 'duplicate' ? status : 'unknownMessage');
    return status !== 'unknown';
  }

  async #leaveList(sender: string, recipient: string): Promise<void> {
    const groupId = listOf(sender);
    if (groupId === null) return;
    const address = parseSender(recipient).normalised;
    await this.#core.ask(groups.ref(groupId), { kind: 'unsubscribe', address } as const, options);
  }

  async #messageOf({ mailId, index }: RecipientRef): Promise<MessageRecord | null> {
    const record = await this.#core.query(eventLogOf(mailId), { kind: 'message', mailId, index } as const, options);
    if (record === null) this.#requireOld(mailId);
    return record;
  }

  #requireOld(mailId: string): void {
    if (this.#clock.nowMs() - timeOfId(mailId) >= noticeMsMax) return;
    throw tryLater('reportTooEarly', {
      problem: 'The message that this report is about has not reached the event log yet.',
      fix: 'send the report again in a few minutes.',
    });
  }

  #count(outcome: Outcome): void {
    this.#core.count('ringpost_return_path_reports_total', { outcome }, 1);
  }
}

export interface TakenReport {
  /** The signed recipients for which the message is a report that needs no further action. */
  readonly handled: ReadonlySet<string>;
  /** The result of `senderOf` for each recipient with a valid signature. */
  readonly senders: ReadonlyMap<string, string | null>;
  /** The message that each of those addresses refers to. */
  readonly signed: ReadonlyMap<string, RecipientRef>;
  /** Whether the handled recipients get a copy all the same (`bounces.forward`). */
  readonly isForwarded: boolean;
}

const isOfList = ({ index }: RecipientRef): boolean => index >= firstListIndex;

const complaintOutcome = ({ feedbackType }: Complaint): LateOutcome => ({
  type: 'complained',
  reason: feedbackType,
  isLate: true,
});
