/**
 * What a node knows about a peer without a link: why connections fail in each direction, and whether the peer is running.
 *
 * Guarantees: only a process with the peer's certificate counts as a sign of life, and only for a limited time. It serves `status`
 * and the log, and never affects failure detection.
 * Leaves to others: the attempts (`dialler.ts`), what other nodes see (`../admin/status/connectivity.ts`).
 */
import type { Clock } from '../../runtime/base/clock.ts';
import { type Explanation, explained } from '../../runtime/base/errors.ts';
import type { NodeId } from '../../runtime/base/ids.ts';
import type { DialOutcome } from './dial-attempt.ts';

/** Why a connection failed. The names are public, as `cause` in the problems of `status`. */
const causes = {
  refused: 'connection refused',
  timedOut: 'connection timed out',
  unresolved: 'the name does not resolve',
  noRoute: 'no route to host',
  silent: 'the port accepts connections, but nothing answers',
  rejected: 'the link was rejected',
  failed: 'the connection failed',
} as const;

export type FailureCause = keyof typeof causes;

/** It is sent between nodes. */
export interface ConnectFailure {
  readonly cause: FailureCause;
  readonly address: string;
  /** For `rejected` and `failed`: the error code or message. */
  readonly detail?: string;
}

/** It is sent between nodes, so a new field must be optional. */
export interface ContactView {
  /** True if the peer has recently knocked, answered or rejected this node. */
  readonly isRunning: boolean;
  /** Why this node cannot connect to the peer. */
  readonly outbound: ConnectFailure | null;
  /** Why the peer cannot connect to this node, as it said in answer to a knock. */
  readonly inbound: ConnectFailure | null;
}

/** Three times the longest interval between two knocks. */
const heardMsMax = 15_000;
/** The payload of a WebSocket ping (RFC 6455 §5.5). */
const noteCharactersMax = 125;
/** Our other rejections are of a process that is not the member, or that can never be it again. */
const rejectionsOfMember: ReadonlySet<string> = new Set(['protocolTooOld', 'protocolTooNew']);

export const isFailureCause = (value: unknown): value is FailureCause =>
  typeof value === 'string' && Object.hasOwn(causes, value);

export const causeText = ({ cause, detail }: ConnectFailure): string =>
  detail === undefined ? causes[cause] : `${causes[cause]} (${detail})`;

/** Describes a failed connection between two nodes that are both running. */
export function explainFailure(from: string, to: string, failure: ConnectFailure): Explanation {
  const { cause, address } = failure;
  const problem = `${from} cannot connect to ${to} at ${address}: ${causeText(failure)}`;
  if (cause === 'rejected') return { problem, fix: `see the reason in the logs of ${from} and ${to}` };

  const check =
    cause === 'unresolved'
      ? `make the name in ${address} resolve on ${from}`
      : `let ${from} reach ${address} (firewall, port forwarding, routes)`;
  return { problem, fix: `${check}, or correct the address that ${to} advertises` };
}

export class Contact {
  readonly #clock: Clock;
  #outbound: ConnectFailure | null = null;
  #inbound: ConnectFailure | null = null;
  #heardMs = Number.NEGATIVE_INFINITY;
  /** Where the peer last answered or rejected this node. A failure there ends that sign of life. */
  #answeredAt: string | null = null;
  /** True if the peer was known to be running when `#outbound` failed. */
  #hasFailedWhileRunning = false;
  #logged: string | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get view(): ContactView {
    const isRunning = this.#isRunning;
    return { isRunning, outbound: this.#outbound, inbound: isRunning ? this.#inbound : null };
  }

  get #isRunning(): boolean {
    return this.#clock.monotonicMs() - this.#heardMs <= heardMsMax;
  }

  /** @param isOwnAddress false for a seed, where a failure says nothing about this peer */
  attempted(address: string, outcome: DialOutcome, isOwnAddress: boolean): void {
    if (outcome.kind === 'linked') return;
    if (isAnswer(outcome)) {
      this.#heardMs = this.#clock.monotonicMs();
      this.#answeredAt = address;
    } else if (address === this.#answeredAt) {
      this.#heardMs = Number.NEGATIVE_INFINITY;
      this.#answeredAt = null;
    }

    if (outcome.kind === 'answered') {
      this.#outbound = null;
      this.#inbound = parseNote(outcome.note);
    } else if (isOwnAddress) {
      this.#outbound = failureAt(address, outcome);
      this.#hasFailedWhileRunning = this.#isRunning;
    }
  }

  /**
   * Records a knock. A failure is passed on only if it lies between two knocks, because an older one may be from before the peer
   * started or the network healed.
   * @returns the note for the peer, which says why this node cannot connect to it
   */
  knocked(isNewProcess: boolean): string | null {
    this.#heardMs = this.#clock.monotonicMs();
    if (isNewProcess) this.#outbound = null;
    if (this.#outbound === null || !this.#hasFailedWhileRunning) return null;

    const note = `${this.#outbound.cause} ${this.#outbound.address}`;
    return parseNote(note) === null ? null : note;
  }

  /** Returns the log line about a port that is closed in one direction, once until its cause changes. */
  takeWarning(self: NodeId, peer: NodeId): string | null {
    const failure = this.#inbound ?? (this.#hasFailedWhileRunning ? this.#outbound : null);
    if (failure === null || failure.cause === 'rejected' || failure.cause === this.#logged) return null;

    this.#logged = failure.cause;
    const [from, to] = failure === this.#inbound ? [peer, self] : [self, peer];
    const { problem, fix } = explainFailure(from, to, failure);
    return explained({ problem: `${peer} is running, but ${problem}.`, fix: `${fix}.` }).text;
  }

  linked(): void {
    this.#outbound = null;
    this.#inbound = null;
    this.#heardMs = Number.NEGATIVE_INFINITY;
    this.#logged = null;
  }
}

const isAnswer = (outcome: DialOutcome): boolean =>
  outcome.kind === 'answered' ||
  (outcome.kind === 'refused' && (outcome.by === 'them' || rejectionsOfMember.has(outcome.refusal.code)));

function failureAt(address: string, outcome: Exclude<DialOutcome, { kind: 'linked' | 'answered' }>): ConnectFailure {
  if (outcome.kind === 'nobodyListens') return { cause: 'refused', address };
  if (outcome.kind === 'refused') return { cause: 'rejected', address, detail: outcome.refusal.code };
  return outcome.cause === undefined
    ? { cause: 'failed', address, detail: outcome.reason }
    : { cause: outcome.cause, address };
}

/** Returns null for a note that is missing, malformed, or of a newer release. */
function parseNote(note: string | null): ConnectFailure | null {
  if (note === null || note.length > noteCharactersMax) return null;
  const [, cause, address = ''] = /^(\w+) ([!-~]+)$/.exec(note) ?? [];
  return isFailureCause(cause) ? { cause, address } : null;
}
