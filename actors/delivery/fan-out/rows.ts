/**
 * The rows of the fan-out actor.
 *
 *     p RUN                   the post
 *     s RUN                   `RunRow`
 *     q RUN TARGET SEQUENCE   a `Step` that waits. All steps of one target come before those of the next.
 *     m MAIL                  `MailRow`
 *     r MAIL c DIGEST         a mailbox or an outside address that has its copy
 *     r MAIL t GROUP          a group that was a target
 *     r MAIL g RUN DIGEST     a step that the run has taken or queued, with the number of its target
 *     r MAIL h GROUP          `HoldRow`
 *
 * GROUP is the result of `targetIdOf`.
 */
import type { KeyPart } from '../../../runtime/store/keys.ts';
import { digest } from '../../mail/fingerprint.ts';
import { targetIdOf } from '../../mail/post.ts';
import type { Run, Step } from './protocol.ts';

export interface RunRow extends Omit<Run, 'post' | 'position'> {
  readonly mailId: string;
  /** The target that `step` belongs to, and its position. */
  readonly root: Step;
  readonly target: number;
  /** False while that target has led to no member, and to no group that is handled elsewhere. */
  readonly hasOutcome: boolean;
  readonly lastSequence: number;
  /** The post was restored from a backup, so its outside copies enter the queues as held. */
  readonly isRestored?: true;
}

/** One message, which can have several runs. */
export interface MailRow {
  /** Keys are not encrypted. Without this value, an address in a key cannot be confirmed by guessing it. */
  readonly salt: string;
  /** The number of unfinished runs and undecided holds. */
  readonly open: number;
  /** When `open` last changed. */
  readonly atMs: number;
  /** As in `Run`. */
  readonly position: number;
}

export interface HoldRow {
  /** A release continues with it. */
  readonly step: Step;
  readonly isOpen: boolean;
}

type Key = readonly KeyPart[];

export const wakeTimer = 'wake';

const shortDigest = (...parts: string[]): string => digest(parts).slice(0, 22);

export const postKey = (runId: string): Key => ['p', runId];
export const runKey = (runId: string): Key => ['s', runId];
export const stepKey = (runId: string, target: number, sequence: number): Key => ['q', runId, target, sequence];
export const mailKey = (mailId: string): Key => ['m', mailId];
export const targetKey = (mailId: string, groupId: string): Key => ['r', mailId, 't', groupId];
export const holdKey = (mailId: string, groupId: string): Key => ['r', mailId, 'h', groupId];

export const reachedKey = (mailId: string, { salt }: MailRow, destination: string): Key => [
  'r',
  mailId,
  'c',
  shortDigest(salt, destination),
];

/** A plain group in two lists is expanded for each, because a person may have left only one of them. */
export function seenKey(mailId: string, runId: string, step: Step): Key {
  return ['r', mailId, 'g', runId, shortDigest(targetIdOf(step), step.domain ?? '', step.listId ?? '')];
}

/** Addresses have an `@`, so they cannot collide with mailbox ids. */
export const outsideDestination = (address: string): string => address.toLowerCase();
