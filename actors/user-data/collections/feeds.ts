/**
 * The source of each subscribed calendar (feed), and the timer that starts its refresh.
 *
 * Only the refresh writes to a feed. Its items are copies, so they use no quota, are not kept after removal, and are not found by UID.
 */
import type { Turn, View } from '../../../runtime/actor/actor.ts';
import { minuteMs } from '../../../runtime/base/durations.ts';
import { backoffMs } from '../../../runtime/base/waiting.ts';
import { accountOf } from './account-row.ts';
import { collectionLimit, noSuchCollection } from './codes.ts';
import { allCollections, findCollection } from './open-collection.ts';
import type { CollectionRow, Command } from './rows.ts';
import { addTimedTask, isWaiting } from './tasks.ts';
import { birthdayCalendar, feedLimits, type FeedStatus, type Validators } from './timed-protocol.ts';
import { nextSeq } from './tokens.ts';

interface FeedRow extends FeedStatus {
  readonly validators: Validators;
  readonly failures: number;
  readonly startedMs: number;
  /** The time from `startedMs` to the next refresh. */
  readonly pauseMs: number;
}

export const feedTimer = 'feeds';
export const feedKey = (collectionId: number): (string | number)[] => ['feed', collectionId];

const unfetched: FeedRow = {
  url: '',
  refreshedMs: null,
  error: null,
  validators: {},
  failures: 0,
  startedMs: 0,
  pauseMs: 0,
};

/** A burst of changed contacts shares one refresh. */
const birthdaysPauseMs = 5_000;

const feedsOf = (view: View): CollectionRow[] => allCollections(view).filter(({ isFeed }) => isFeed);
const rowOf = (view: View, id: number): FeedRow => view.get<FeedRow>(feedKey(id)) ?? unfetched;

export function feedStatus(view: View, id: number): FeedStatus {
  const { url, refreshedMs, error } = rowOf(view, id);
  return { url, refreshedMs, error };
}

function changeFeed(turn: Turn, id: number, change: Partial<FeedRow>): null {
  turn.put(feedKey(id), { ...rowOf(turn, id), ...change });
  turn.setTimer(feedTimer, turn.nowMs);
  return null;
}

function idOf(view: View, name: string): number {
  const collection = findCollection(view, { type: 'calendar', name });
  if (!collection?.isFeed) throw noSuchCollection({ type: 'calendar', name });
  return collection.id;
}

export function addFeed(turn: Turn, id: number, url: string): void {
  if (feedsOf(turn).length >= feedLimits.perAccount)
    throw collectionLimit(feedLimits.perAccount, 'subscribed calendars in one account');
  changeFeed(turn, id, { url });
}

export function checkFeedSpace(view: View): void {
  if (feedsOf(view).reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) > feedLimits.storedBytes)
    throw collectionLimit(feedLimits.storedBytes / 2 ** 20, 'MiB of subscribed calendars in one account');
}

export const refreshFeed = (turn: Turn, { name }: Command<'refreshFeed'>): null =>
  changeFeed(turn, idOf(turn, name), { pauseMs: feedLimits.pauseMsMin, validators: {} });

export function noteContactChange(turn: Turn): void {
  const calendar = findCollection(turn, birthdayCalendar);
  if (calendar?.isFeed && rowOf(turn, calendar.id).pauseMs > birthdaysPauseMs)
    changeFeed(turn, calendar.id, { pauseMs: birthdaysPauseMs });
}

export function settleFeed(turn: Turn, { name, validators, error }: Command<'settleFeed'>): null {
  const id = idOf(turn, name);
  nextSeq(turn);
  if (validators !== null) return changeFeed(turn, id, { validators, error, failures: 0, refreshedMs: turn.nowMs });

  // The failed refresh may have stored a part, so the next one must not be conditional.
  const { failures } = rowOf(turn, id);
  const pauseMs = backoffMs(15 * minuteMs, failures, 4 * feedLimits.refreshMs);
  return changeFeed(turn, id, { validators: {}, error, failures: failures + 1, pauseMs });
}

/** Runs on `feedTimer`. */
export function startRefreshes(turn: Turn): void {
  if (accountOf(turn).terms?.isErased === true) return;

  const nextTimes = feedsOf(turn).map(({ id, name }) => {
    const row = rowOf(turn, id);
    // A start far in the future was dated by a wrong clock.
    if (Math.abs(turn.nowMs - row.startedMs) < row.pauseMs) return row.startedMs + row.pauseMs;

    // A refresh that is running may have read the contacts before their last change.
    const queue = name === birthdayCalendar.name ? 'birthdays' : 'feeds';
    if (queue === 'birthdays' && isWaiting(turn, `feed ${id}`)) return turn.nowMs + birthdaysPauseMs;

    turn.put(feedKey(id), { ...row, startedMs: turn.nowMs, pauseMs: feedLimits.refreshMs });
    addTimedTask(turn, `feed ${id}`, { kind: 'refreshFeed', name, validators: row.validators }, queue);
    return turn.nowMs + feedLimits.refreshMs;
  });
  if (nextTimes.length > 0) turn.setTimer(feedTimer, Math.min(...nextTimes));
}
