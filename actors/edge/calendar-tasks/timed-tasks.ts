/** Runs the tasks that the timers of an account's calendars start. A disabled or removed account gets no reminder and no refresh. */
import { setMaxListeners } from 'node:events';
import { FairPermits } from '../../../runtime/threads/fair-permits.ts';
import { LiveSettings } from '../../base/live-settings.ts';
import type { SchedulingContext } from '../../delivery/scheduling/message.ts';
import type { TimedRunner } from '../../delivery/scheduling/run-tasks.ts';
import { accountOfMailbox } from '../../user-data/collection-access/people.ts';
import { birthdayCalendar, type FeedTask, type TimedTask } from '../../user-data/collections/protocol.ts';
import { addressGuards, type PosterOptions, PushPoster } from '../jmap/push/poster.ts';
import { vapidKeyOf } from '../jmap/push/web-push.ts';
import { findReminders, sendReminder } from './reminders.ts';

const refreshesAtOnceMax = 4;

export function timedRunner(context: SchedulingContext, network: Pick<PosterOptions, 'resolver' | 'tls'>): TimedRunner {
  const settings = new LiveSettings(context.core);
  const refreshes = new FairPermits(refreshesAtOnceMax, Infinity);
  const running = new Map<string, Promise<void>>();
  const { signal } = new AbortController();
  setMaxListeners(0, signal);

  let created: PushPoster | undefined;
  const poster = async (): Promise<PushPoster> =>
    (created ??= new PushPoster({ ...context, ...network }, await vapidKeyOf(context.core, context.random), signal));

  const refresh = async (mailboxId: string, task: FeedTask): Promise<void> => {
    if (task.name === birthdayCalendar.name)
      return await (await import('./birthdays.ts')).refreshBirthdays(context, mailboxId, task);

    const { refreshFeed } = await import('./refresh-feed.ts');
    const release = await new Promise<() => void>((resolve) =>
      refreshes.request(mailboxId, (given) => resolve(given!)),
    );
    const isOn = settings.read('dav.subscriptions') !== 'false';
    const guards = isOn ? addressGuards(network, settings.read('dav.subscriptionNetworks')) : null;
    await refreshFeed(context, mailboxId, task, guards).finally(release);
  };

  const run: TimedRunner = async (mailboxId, task) => {
    const payload = task.payload as TimedTask;
    await settings.load();
    const found = await accountOfMailbox(context, mailboxId);
    const account = found?.enabled === true && settings.read('dav.enabled') !== 'false' ? found : null;
    if (payload.kind === 'checkAlarms') return await findReminders(context, mailboxId, account);
    if (account === null) return;

    await (payload.kind === 'remind'
      ? sendReminder({ ...context, settings, poster }, account, task)
      : refresh(mailboxId, payload));
  };

  // A slow server can outlast the claim on a task. The next claim then joins the running attempt.
  return (mailboxId, task) => {
    const key = `${mailboxId} ${task.id}`;
    if (!running.has(key))
      running.set(
        key,
        run(mailboxId, task).finally(() => running.delete(key)),
      );
    return running.get(key)!;
  };
}
