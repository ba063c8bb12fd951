/** The changes of a directory that wait for an operator, and the warnings of those that ran unattended. It needs the release level 0.3.0. */
import { type ActorRef, defineActor } from '../../../runtime/actor/actor.ts';
import type { Source } from '../../directory/provisioned/protocol.ts';
import type { Domains } from '../../directory/scim/protocol.ts';
import type { Change, Losses, Problem } from '../directory-sync/protocol.ts';

/** The most changes or warnings in one list, and so in one confirmation. */
export const shownMax = 500;

/** A change that would reject mail, or that a later change in the directory cannot undo. */
export interface Loss {
  /** A hash of the change, so a confirmation covers no other one. */
  readonly id: string;
  readonly source: Source;
  readonly kind: keyof Losses;
  /** The id of the person or group in the directory. */
  readonly ownerId: string;
  readonly address: string;
  readonly what: string;
  /** Set if SCIM refuses the request meanwhile, so that the provider must repeat it. */
  readonly needsRetry?: true;
}

/** The waiting changes of one SCIM resource. */
export interface WaitingResource {
  /** The domains of the provisioner. Provisioners with the same domains share their limits. */
  readonly domains: Domains;
  readonly losses: readonly Loss[];
  readonly atMs: number;
}

/** The changes that the latest LDAP sync has left undone. */
export interface WaitingSync {
  /** The first `shownMax`. */
  readonly losses: readonly Loss[];
  /** The limits of that run, as text. */
  readonly limits: string;
}

export interface NewWarning extends Problem {
  readonly id: string;
  readonly source: Source | 'oidc';
  /** The command that it advises for a leaver. The warning ends when that would hit an active person. */
  readonly advice?: string;
}

export interface Warning extends NewWarning {
  /** The domains of the caller for which the text was written. A reader needs all of them. */
  readonly domains: Domains;
  readonly atMs: number;
  /** Set for a problem that every LDAP sync finds again. It ends with its cause. */
  readonly isRecurring?: true;
}

export interface ReviewPage<Row> {
  readonly rows: readonly Row[];
  readonly next: string | null;
}

export interface ReviewFlags {
  /** SCIM only. The LDAP sync reports its own state. */
  readonly hasWaiting: boolean;
  readonly hasWarnings: boolean;
}

export interface ReviewProtocol {
  command: /** Replaces the waiting changes of a SCIM resource. `countMax` losses of each kind pass in an hour. */
    | {
        readonly kind: 'admit';
        readonly ownerId: string;
        readonly domains: Domains;
        readonly losses: readonly Loss[];
        readonly countMax: number;
      }
    | { readonly kind: 'countLockOut'; readonly domains: Domains; readonly loss: Loss }
    /** `permit` lets waiting changes pass. They stay listed until `settle`, so an interrupted confirmation can be repeated. */
    | { readonly kind: 'permit' | 'settle'; readonly ownerId: string; readonly ids: readonly string[] }
    | { readonly kind: 'setSync'; readonly waiting: WaitingSync }
    | { readonly kind: 'setRecurring'; readonly warnings: readonly NewWarning[] }
    | { readonly kind: 'warn'; readonly domains: Domains; readonly warnings: readonly NewWarning[] }
    | { readonly kind: 'dismiss'; readonly ids: readonly string[] };
  query:
    | { readonly kind: 'flags' }
    | { readonly kind: 'sync' }
    | { readonly kind: 'isWaiting'; readonly ownerId: string }
    | { readonly kind: 'advising'; readonly advice: readonly string[] }
    | { readonly kind: 'hasWarning'; readonly id: string }
    | { readonly kind: 'waiting'; readonly domains: Domains; readonly after: string | null }
    | { readonly kind: 'warnings'; readonly domains: Domains; readonly after: string | null };
  notice: never;
  answers: {
    /** `passed`: if this request is the first to wait, the changes of its kinds that have passed within the hour. */
    admit: { readonly heldIds: readonly string[]; readonly passed: readonly Change[] };
    /** The number within the hour. */
    countLockOut: number;
    permit: null;
    settle: null;
    setSync: null;
    setRecurring: null;
    warn: null;
    dismiss: null;
    flags: ReviewFlags;
    sync: WaitingSync & { readonly recurringIds: readonly string[] };
    isWaiting: boolean;
    /** The ids of the warnings. */
    advising: readonly string[];
    hasWarning: boolean;
    waiting: ReviewPage<WaitingResource>;
    warnings: ReviewPage<Warning>;
  };
}

export const directoryReview: ActorRef<ReviewProtocol> = defineActor<ReviewProtocol>('directory-review').ref('cluster');
