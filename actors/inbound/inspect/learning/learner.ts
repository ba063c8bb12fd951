/** The contract between the queue of lessons and the spam filters that learn from them. */
import type { Lesson } from '../../spam-lessons/protocol.ts';
import type { InspectorContext } from '../inspector-row.ts';

export type LearnerContext = Omit<InspectorContext, 'resolver'>;

export interface Learner {
  /**
   * Called for one lesson at a time. A lesson is repeated only if this call threw, or if the node failed before it recorded the
   * result. A later lesson may give the same message the other label.
   * @param bytes the message as the client sent it, cut off after 2 MiB
   * @param signal aborted after 20 seconds, or when the node stops
   * @throws to get the lesson again later, for up to about four hours
   */
  learn(lesson: Lesson, bytes: Uint8Array, signal: AbortSignal): Promise<void>;
}

export interface LearnerRow {
  /** Stored with the lessons that wait, and a metric label. */
  readonly name: string;
  isOn(setting: LearnerContext['setting']): boolean;
  /** Imports and creates the learner. It is called for each batch of lessons. */
  load(context: LearnerContext): Promise<Learner>;
}
