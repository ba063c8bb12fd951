/**
 * The queue of lessons: messages that users have marked as spam or as wanted mail (ham). The cluster has one such actor.
 * Mailboxes add lessons, and a worker thread of the node that leads the queue passes them to the learners (`inspect/learning/`).
 */
import { type BodyRef, defineActor } from '../../../runtime/actor/actor.ts';

export const labels = ['spam', 'ham'] as const;
export type Label = (typeof labels)[number];

export interface Lesson {
  readonly mailboxId: string;
  readonly label: Label;
  /** True if the user gave no verdict, but answered or archived the message. Such a lesson must not replace another one. */
  readonly isImplied: boolean;
  /** When the user acted. */
  readonly atMs: number;
  /** The queue holds no reference to it, so a message that is deleted before its turn teaches nothing. */
  readonly body: BodyRef;
}

export interface QueuedLesson extends Lesson {
  readonly id: number;
  /** The learners that finished it in an earlier attempt. */
  readonly learnedBy: readonly string[];
}

export interface LessonResult {
  readonly id: number;
  readonly learnedBy: readonly string[];
  /** False if a learner failed. The lesson is then offered again later. */
  readonly isDone: boolean;
}

export type LessonsCommand =
  /** Leases the lessons that are due. Without a result, a lesson becomes due again. */
  { readonly kind: 'take' } | { readonly kind: 'finish'; readonly results: readonly LessonResult[] };

export type LessonsQuery = { readonly kind: 'summary' };

export interface LessonsAnswers {
  take: readonly QueuedLesson[];
  finish: Record<string, never>;
  /** `dropped` counts the lessons that found the queue full or failed too often. */
  summary: { readonly waiting: number; readonly dropped: number };
}

export interface LessonsProtocol {
  command: LessonsCommand;
  query: LessonsQuery;
  notice: { readonly kind: 'add'; readonly lessons: readonly Lesson[] };
  answers: LessonsAnswers;
}

export const spamLessons = defineActor<LessonsProtocol>('spam-lessons').ref('cluster');

/** Published on the node that leads the queue while lessons are due. */
export const lessonsDueTopic = 'lessonsDue';
/** The interval at which due lessons are announced again. */
export const lessonsAnnounceMs = 10_000;
