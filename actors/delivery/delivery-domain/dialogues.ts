/**
 * The open dialogues of a queue: their connection slots, and the detection of couriers that are gone.
 *
 * A courier that records dots also sends `keepAlive` or `finish` every second. Its dialogue lapses when these stop. The queue then
 * announces work, and the next request from another courier frees the slot and fences the attempts that have no dot record. An attempt
 * with the record keeps its lease, because its courier may only be paused or cut off.
 *
 * A slow courier is not fenced again and again: its own requests fence it only after a much longer time, and each fence of a
 * message doubles the time after which its next dialogue lapses.
 */
import { backoffMs } from '../../../runtime/base/waiting.ts';
import { abandon, attemptsPerTurnMax } from './doubt.ts';
import { isFenceable } from './fence.ts';
import type { CourierId, DeliveryDomainAnswers, DeliveryPolicy, Job } from './protocol.ts';
import { providerOfKey } from './providers.ts';
import type { Queue } from './queue.ts';
import { type DialogueRow, dialogueKey } from './rows.ts';

/** Four `keepAlive` intervals. */
const silenceMsMin = 4_000;
/** A provider's slot must also outlast a failover of the site, during which its holder cannot send `keepAlive`. */
const providerSilenceMs = 8_000;
const doublingsMax = 7;
/** Further time for a dialogue of the requesting courier. It is alive, but may never have received the answer to its `begin`. */
const ownSilenceMs = 30_000;

export interface DialogueFacts {
  readonly courier: CourierId;
  readonly policy: DeliveryPolicy;
  readonly inHand: number;
  /** The jobs that it receives now. */
  readonly jobs?: readonly Job[];
  /** Its row, if it still holds earlier jobs. */
  readonly before?: DialogueRow;
  /** Default: now. */
  readonly openedMs?: number | undefined;
}

/** Writes the row of a dialogue that `head.dialogues` already counts. */
export function keepDialogue(queue: Queue, dialogue: string, facts: DialogueFacts): void {
  const { turn, head } = queue;
  const { courier, policy, inHand, jobs = [], before, openedMs = turn.nowMs } = facts;
  const opened = policy.isShaped === true ? { openedMs } : {};
  const row: DialogueRow = { courier, untilMs: turn.nowMs + policy.attemptTimeoutMs, inHand, ...opened };
  if (courier.recordsDots !== true) return turn.put(dialogueKey(dialogue), row);
  const fences = Math.max(0, ...jobs.map((job) => job.fences ?? 0));
  const baseMs = providerOfKey(turn.key) === null ? silenceMsMin : providerSilenceMs;
  const silenceMs = Math.max(before?.silenceMs ?? 0, backoffMs(baseMs, Math.min(fences, doublingsMax)));
  const lapseMs = turn.nowMs + silenceMs;
  turn.put(dialogueKey(dialogue), Object.assign(row, { silenceMs, lapseMs }) satisfies DialogueRow);
  head.lapseMs = head.dialogues === 1 ? lapseMs : Math.min(head.lapseMs ?? lapseMs, lapseMs);
}

export function closeDialogue({ turn, head }: Queue, dialogue: string): void {
  turn.delete(dialogueKey(dialogue));
  head.dialogues--;
}

/** Takes one message from a dialogue whose attempt the queue has ended itself. */
export function takeFromDialogue(queue: Queue, dialogue: string): void {
  const open = queue.turn.get<DialogueRow>(dialogueKey(dialogue));
  if (open === undefined) return;
  if (open.inHand <= 1) closeDialogue(queue, dialogue);
  else queue.turn.put(dialogueKey(dialogue), { ...open, inHand: open.inHand - 1 } satisfies DialogueRow);
}

export function keepAlive({ turn }: Queue, { dialogue }: { dialogue: string }): DeliveryDomainAnswers['keepAlive'] {
  const open = turn.get<DialogueRow>(dialogueKey(dialogue));
  if (open?.silenceMs !== undefined) {
    turn.put(dialogueKey(dialogue), { ...open, lapseMs: turn.nowMs + open.silenceMs } satisfies DialogueRow);
  }
  return { isOpen: open !== undefined };
}

/**
 * Ends the dialogues that have lapsed, whose lease is over, or whose courier has restarted.
 * @param asking the courier of this request; null for the timer
 */
export function endLostDialogues(queue: Queue, asking: CourierId | null, policy: DeliveryPolicy): void {
  const { turn, head } = queue;
  if (head.dialogues === 0) return;
  const rows = turn.range<DialogueRow>({ prefix: ['g'], limit: attemptsPerTurnMax });
  const losses = new Map<string, Loss>();
  for (const { key, value } of rows) {
    const loss = asking === null ? null : lossOf(value, asking, turn.nowMs);
    if (loss !== null) losses.set(String(key[1]), loss);
  }
  const isDone = endAttempts(queue, losses, policy);
  delete head.lapseMs;
  for (const { key, value } of rows) {
    const dialogue = String(key[1]);
    const { untilMs, lapseMs } = value;
    // The slot of an older courier stays taken until its lease ends: any of its messages may still be at the remote server.
    const isLost = isDone && lapseMs !== undefined && losses.has(dialogue);
    if (isLost || untilMs <= turn.nowMs) closeDialogue(queue, dialogue);
    else if (lapseMs !== undefined) head.lapseMs = Math.min(head.lapseMs ?? lapseMs, lapseMs);
  }
}

type Loss = 'restarted' | 'lapsed';

function lossOf({ courier, lapseMs }: DialogueRow, asking: CourierId, nowMs: number): Loss | null {
  const isSameNode = courier.node === asking.node;
  if (isSameNode && courier.start !== asking.start) return 'restarted';
  if (lapseMs === undefined) return null;
  return nowMs >= lapseMs + (isSameNode ? ownSilenceMs : 0) ? 'lapsed' : null;
}

/** Returns false when the turn is full before all are ended. */
function endAttempts(queue: Queue, losses: ReadonlyMap<string, Loss>, policy: DeliveryPolicy): boolean {
  if (losses.size === 0 || queue.head.attempting === 0) return true;
  for (const { id } of queue.earliest('a', attemptsPerTurnMax)) {
    const item = queue.item(id);
    const loss = losses.get(item?.state.attempt?.dialogue ?? '');
    if (item === null || loss === undefined || (loss === 'lapsed' && !isFenceable(item))) continue;
    if (!abandon(queue, item, 'courierLost', policy)) return false;
  }
  return true;
}
