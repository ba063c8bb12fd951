/**
 * Stores scheduling work in the turn of its change, and announces it while it is due. It never reads a payload or a memo.
 *
 * Only the oldest task of a queue can be claimed. A claim lasts longer with each attempt, so it is also the back-off.
 */
import type { Turn, View } from '../../../runtime/actor/actor.ts';
import { minuteMs } from '../../../runtime/base/durations.ts';
import { backoffMs } from '../../../runtime/base/waiting.ts';
import { pack } from '../../../runtime/codec/codec.ts';
import type { KeyPart } from '../../../runtime/store/keys.ts';
import { stateChanged, tooManyTasks } from './codes.ts';
import { type CollectionsAnswers, collectionLimits, type Memo, type Task, taskRepeatMs } from './protocol.ts';
import { type Command, digestOf, type Query, type Rows } from './rows.ts';
import type { TimedTask } from './timed-protocol.ts';

interface Waiting {
  readonly digest: string;
  readonly queue: string;
  readonly sizeBytes: number;
  readonly attempts: number;
  /** The end of the last claim. */
  readonly dueMs: number;
  readonly isMail: boolean;
  /** The digest of `Task.waitsFor`. */
  readonly waitsFor?: string;
}

export const taskTimer = 'tasks';

const pageBytes = 1024 * 1024;
const admittedPerTurn = 8;
/** `Waiting[]`, oldest first. */
const waitingKey = ['q'];
const taskKey = (digest: string): string[] => ['k', digest];
/** The digest of a task of incoming mail that is not among the waiting ones yet. */
const backlogKey = (position: number): (string | number)[] => ['backlog', position];
const memoKey = (digest: string): string[] => ['memo', digest];
/** The digest of a memo, by its revision. */
const memoAgeKey = (revision: number): (string | number)[] => ['memoAge', revision];
const lastRevisionKey = ['memoRevision'];

const waitingOf = (view: View): readonly Waiting[] => view.get<Waiting[]>(waitingKey) ?? [];
const claimMsOf = (attempts: number): number => backoffMs(taskRepeatMs, attempts - 1, 10 * minuteMs);

/** Returns the first task of each queue, unless it is claimed or blocked. A claim that ends too far ahead was made by a wrong clock. */
function dueOf(view: View): Waiting[] {
  const waiting = waitingOf(view);
  const digests = new Set(waiting.map(({ digest }) => digest));
  const firsts = [...Map.groupBy(waiting, ({ queue }) => queue).values()].map(([first]) => first!);
  return firsts
    .filter(({ waitsFor = '' }) => !digests.has(waitsFor))
    .filter(({ dueMs, attempts }) => dueMs <= view.nowMs || dueMs > view.nowMs + 2 * claimMsOf(attempts));
}

/**
 * Skips a task whose id is already waiting.
 * @param isCaused true if another task causes them. They get more space, so that a full store can still be worked off.
 */
export function addTasks(turn: Turn, added: readonly Task[], isCaused = false): void {
  const factor = isCaused ? 2 : 1;
  for (const task of added) {
    const waiting = waitingOf(turn);
    const digest = digestOf(turn, task.id);
    if (waiting.some((each) => each.digest === digest)) continue;

    const usedBytes = waiting.reduce((sum, each) => sum + each.sizeBytes, 0);
    if (waiting.length >= factor * collectionLimits.tasks || usedBytes >= factor * collectionLimits.taskBytes)
      throw tooManyTasks();

    turn.put(taskKey(digest), task);
    enqueue(turn, digest, task, false);
  }
}

export function isWaiting(view: View, id: string): boolean {
  const digest = digestOf(view, id);
  return waitingOf(view).some((each) => each.digest === digest);
}

/** Skips a task that is already waiting. A timer must not fail, so the callers bound the number of these. */
export function addTimedTask(turn: Turn, id: string, payload: TimedTask, queue?: string): void {
  if (isWaiting(turn, id)) return;

  const digest = digestOf(turn, id);
  const task: Task = { id, queue: queue ?? digest, payload, isTimed: true };
  turn.put(taskKey(digest), task);
  enqueue(turn, digest, task, false);
  turn.announce();
}

function enqueue(turn: Turn, digest: string, task: Task, isMail: boolean): void {
  const waiting = waitingOf(turn);
  if (waiting.length === 0) turn.setTimer(taskTimer, turn.nowMs + taskRepeatMs);

  const added: Waiting = {
    digest,
    queue: task.queue,
    sizeBytes: pack(task).length,
    attempts: 0,
    dueMs: 0,
    isMail,
    ...(task.waitsFor !== undefined && { waitsFor: digestOf(turn, task.waitsFor) }),
  };
  turn.put(waitingKey, [...waiting, added]);
}

/** A flood of mail must neither stop the user's own changes nor fail a notice, so its tasks pass through a backlog. */
export function addMailTask(turn: Turn, task: Task): void {
  const digest = digestOf(turn, task.id);
  if (turn.get(taskKey(digest)) !== undefined) return;

  turn.put(taskKey(digest), task);
  if (task.body !== undefined) turn.holdBody(task.body, digest);

  const [last] = turn.range({ prefix: ['backlog'], limit: 1, reverse: true });
  turn.put(backlogKey(Number(last?.key[1] ?? 0) + 1), digest);
  admitBacklog(turn);
}

function admitBacklog(turn: Turn): void {
  const free = collectionLimits.tasks / 2 - waitingOf(turn).filter(({ isMail }) => isMail).length;
  if (free <= 0) return;

  for (const { key, value } of turn.range<string>({ prefix: ['backlog'], limit: Math.min(free, admittedPerTurn) })) {
    turn.delete(key);
    const task = turn.get<Task>(taskKey(value));
    if (task !== undefined) enqueue(turn, value, task, true);
  }
}

/** Deletes any row. If it is a task, its body is released. */
export function deleteRow(turn: Turn, key: readonly KeyPart[]): void {
  const body = key[0] === 'k' ? turn.get<Task>(key)?.body : undefined;
  if (body !== undefined) turn.releaseBody(body.hash, String(key[1]));
  turn.delete(key);
}

export function claimTask(turn: Turn, { queue }: Command<'claimTask'>): CollectionsAnswers['claimTask'] {
  const due = dueOf(turn).find((each) => queue === null || each.queue === queue);
  if (due === undefined) return null;

  const attempts = due.attempts + 1;
  const claimed = { ...due, attempts, dueMs: turn.nowMs + claimMsOf(attempts) };
  turn.put(
    waitingKey,
    waitingOf(turn).map((each) => (each.digest === due.digest ? claimed : each)),
  );
  return { ...turn.get<Task>(taskKey(due.digest))!, attempts };
}

export function finishTask(turn: Turn, { id }: { readonly id: string }): CollectionsAnswers['finishTask'] {
  const digest = digestOf(turn, id);
  const before = waitingOf(turn);
  const waiting = before.filter((each) => each.digest !== digest);
  if (waiting.length === before.length) return { hasMore: waiting.length > 0 };

  deleteRow(turn, taskKey(digest));
  if (waiting.length > 0) {
    turn.put(waitingKey, waiting);
  } else {
    turn.delete(waitingKey);
    turn.clearTimer(taskTimer);
  }

  admitBacklog(turn);
  return { hasMore: waitingOf(turn).length > 0 };
}

export function reviseTask(turn: Turn, { task }: Command<'reviseTask'>): null {
  const key = taskKey(digestOf(turn, task.id));
  if (turn.get(key) !== undefined) turn.put(key, task);
  return null;
}

/** Returns a page of tasks, oldest first. */
export function tasks(view: View, { after = '' }: Query<'tasks'>): Task[] {
  const waiting = waitingOf(view);
  const from = waiting.map(({ digest }) => digest).indexOf(digestOf(view, after)) + 1;
  const page: Task[] = [];
  let usedBytes = 0;
  for (const { digest, sizeBytes } of waiting.slice(from)) {
    page.push(view.get<Task>(taskKey(digest))!);
    usedBytes += sizeBytes;
    if (usedBytes >= pageBytes) break;
  }
  return page;
}

/** Forgets the waiting tasks whose rows a damaged backup has lost. */
export function dropLostTasks(rows: Rows): void {
  const intact = rows.get<Waiting[]>(waitingKey)?.filter(({ digest }) => rows.get(taskKey(digest)) !== undefined);
  if (intact !== undefined) rows.put(waitingKey, intact);
}

export function announceTasks(turn: Turn): void {
  const waiting = waitingOf(turn);
  if (waiting.length === 0) return;

  if (dueOf(turn).length > 0) turn.announce();
  const claimEnds = waiting.map(({ dueMs }) => dueMs).filter((dueMs) => dueMs > turn.nowMs);
  turn.setTimer(taskTimer, Math.min(turn.nowMs + taskRepeatMs, ...claimEnds));
}

export const memo = (view: View, { key }: Pick<Query<'memo'>, 'key'>): Memo => ({
  key,
  ...(view.get<Omit<Memo, 'key'>>(memoKey(digestOf(view, key))) ?? { revision: 0, value: null }),
});

function putMemo(turn: Turn, { key, revision: expected, value }: Memo): void {
  if (memo(turn, { key }).revision !== expected) throw stateChanged();

  const digest = digestOf(turn, key);
  const revision = (turn.get<number>(lastRevisionKey) ?? 0) + 1;
  turn.put(lastRevisionKey, revision);
  turn.put(memoKey(digest), { revision, value });
  turn.delete(memoAgeKey(expected));
  turn.put(memoAgeKey(revision), digest);

  const oldestKey = memoAgeKey(Math.max(0, revision - collectionLimits.memos));
  const oldest = turn.get<string>(oldestKey);
  if (oldest === undefined) return;
  turn.delete(oldestKey);
  turn.delete(memoKey(oldest));
}

/** Stores the scheduling side of a write. Returns false if the write has been done before. */
export function recordScheduling(turn: Turn, command: Command<'write'>): boolean {
  const { finishes } = command;
  if (finishes !== undefined) {
    const digest = digestOf(turn, finishes);
    if (!waitingOf(turn).some((each) => each.digest === digest)) return false;
    finishTask(turn, { id: finishes });
  }

  if (command.memo !== undefined) putMemo(turn, command.memo);
  addTasks(turn, command.tasks ?? [], finishes !== undefined || command.memo !== undefined);
  return true;
}
