/** Passes the mail events of an edge worker to the log thread. */
import { logFeedOf } from '../../../runtime/threads/log-feed.ts';
import type { MailEventLog } from './fields.ts';

export function mailEventLogOf(thread: string): MailEventLog {
  const feed = logFeedOf(thread);
  return (event) => feed?.add(event);
}
