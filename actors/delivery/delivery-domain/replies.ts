/** Keeps the last reply of each deferred recipient of an item. Most items have one reply for all, which is `lastReply`. */
import type { Settled } from './expiry.ts';
import type { QueueItem, RecipientResult } from './protocol.ts';
import type { StateRow } from './rows.ts';

export const replyCharactersMax = 300;

/** @param attempts the attempts that the item has had, including the one that brought these results */
export function keptReplies(left: readonly Settled[], attempts: number): Pick<StateRow, 'lastReply' | 'replies'> {
  const replies = left.map(({ position, result }) => [position, replyText(result)] as const);
  const lastReply = replies[0]![1];
  const others = replies.filter(([, text]) => text !== lastReply);
  return others.length === 0 ? { lastReply } : { lastReply, replies: { attempts, others } };
}

export function lastReplyOf({ lastReply, replies, attempts }: StateRow, position: number): string | null {
  if (replies?.attempts !== attempts) return lastReply;
  return replies.others.find(([each]) => each === position)?.[1] ?? lastReply;
}

/** Returns the replies of the remaining recipients in their order, if they differ. */
export function replyList(state: StateRow): Pick<QueueItem, 'replies'> {
  if (state.replies?.attempts !== state.attempts || state.left === null) return {};
  return { replies: state.left.map((position) => lastReplyOf(state, position) ?? '') };
}

function replyText({ code, enhanced, text }: RecipientResult): string {
  const parts = [code === 0 ? '' : String(code), enhanced, text].filter((part) => part !== '');
  return parts.join(' ').slice(0, replyCharactersMax);
}
