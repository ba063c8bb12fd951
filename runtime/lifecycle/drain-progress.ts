/** What a drained node still waits for. The composition root answers it, and `ringpost drain` polls it. */
import { coreMethod } from '../threads/core-method.ts';

export interface DrainProgress {
  /** Outbound messages at or after their final dot whose result is not committed yet. */
  readonly unconfirmed: number;
  /** `shutdown.graceMs` */
  readonly graceMs: number;
  /** Older nodes omit it. */
  readonly clients?: ClientDrainProgress;
}

export interface ClientDrainProgress {
  /** True once the clients have left, or their time is up. */
  readonly isDone: boolean;
  readonly imapSessions: number;
}

export const drainProgress = coreMethod<undefined, DrainProgress>('drainProgress');
