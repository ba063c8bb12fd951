/** The rows of sessions and one-time links. Both are limited in number, and a timer deletes them after they expire. */
import type { Turn, View } from '../../../runtime/actor/actor.ts';
import { notSignedIn } from './codes.ts';
import { invitationMsMax, type NewSession, type Session, type SignInMethod, type Stage } from './protocol.ts';
import { skewMsMax } from '../../../runtime/base/time-range.ts';
import { dayMs } from '../../../runtime/base/durations.ts';

export interface SessionRow extends Session {
  /** The TOTP key that this session has shown and not yet confirmed. */
  readonly pendingTotpKey?: string;
}

export interface LinkRow {
  readonly linkHash: string;
  readonly stamp: string;
  readonly expiresMs: number;
  readonly isInvitation?: true;
}

export const sessionPrefix = 's';
export const linkPrefix = 'l';
export const sessionKey = (secretHash: string) => [sessionPrefix, secretHash];
export const linkKey = (linkHash: string) => [linkPrefix, linkHash];

const completeMax = 20;
/** Counted separately, so that a stolen password cannot push out the owner's sessions. */
const incompleteMax = 5;
const linksMax = 10;
/** The time for entering or setting up the second factor. */
const incompleteMs = 10 * 60_000;

export const sessionRows = (view: View): SessionRow[] =>
  view.range<SessionRow>({ prefix: [sessionPrefix], limit: completeMax + incompleteMax }).map(({ value }) => value);

export const linkRows = (view: View): LinkRow[] =>
  view.range<LinkRow>({ prefix: [linkPrefix], limit: linksMax }).map(({ value }) => value);

const endOf = ({ expiresMs, lastSeenMs, idleMs }: Session): number => Math.min(expiresMs, lastSeenMs + idleMs);

export const isLive = (view: View, session: Session): boolean => view.nowMs < endOf(session);

export const withoutPendingKey = ({ pendingTotpKey: _secret, ...session }: SessionRow): Session => session;

export function findSession(view: View, secretHash: string): SessionRow | null {
  const row = view.get<SessionRow>(sessionKey(secretHash));
  return row !== undefined && isLive(view, row) ? row : null;
}

/** @throws {OperationError} `notSignedIn` unless the session is in one of the stages */
export function requireSession(view: View, secretHash: string, ...stages: readonly Stage[]): SessionRow {
  const row = findSession(view, secretHash);
  if (row === null || !stages.includes(row.stage)) throw notSignedIn();
  return row;
}

export function findLink(view: View, linkHash: string): LinkRow | null {
  const row = view.get<LinkRow>(linkKey(linkHash));
  return row !== undefined && view.nowMs < row.expiresMs ? row : null;
}

export function openSession(turn: Turn, fresh: NewSession, stage: Stage, methods: readonly SignInMethod[]): Session {
  const { secretHash, stamp, clientAddress, userAgent, idleMs, lifetimeMs, provider, webmailClosures } = fresh;
  const isComplete = stage === 'complete';
  const peers = sessionRows(turn)
    .filter((row) => (row.stage === 'complete') === isComplete)
    .sort((a, b) => b.lastSeenMs - a.lastSeenMs);
  for (const row of peers.slice((isComplete ? completeMax : incompleteMax) - 1))
    turn.delete(sessionKey(row.secretHash));
  const session: Session = {
    id: turn.newId(),
    secretHash,
    stamp,
    clientAddress,
    userAgent,
    idleMs,
    lifetimeMs,
    ...(provider && { provider }),
    ...(webmailClosures !== undefined && { webmailClosures }),
    stage,
    methods,
    createdMs: turn.nowMs,
    authenticatedMs: turn.nowMs,
    lastSeenMs: turn.nowMs,
    expiresMs: turn.nowMs + (isComplete ? lifetimeMs : incompleteMs),
  };
  turn.put(sessionKey(secretHash), session);
  sweep(turn);
  return session;
}

/** Replaces the session by a complete one with a new secret, so that a copy of the earlier cookie gains nothing. */
export function completeSession(turn: Turn, row: Session, nextSecretHash: string, method: SignInMethod): Session {
  turn.delete(sessionKey(row.secretHash));
  return openSession(turn, { ...row, secretHash: nextSecretHash }, 'complete', [...row.methods, method]);
}

export function addLink(turn: Turn, link: LinkRow): void {
  for (const { linkHash, isInvitation } of linkRows(turn))
    if (isInvitation && link.isInvitation) turn.delete(linkKey(linkHash));
  const others = linkRows(turn).sort((a, b) => b.expiresMs - a.expiresMs);
  for (const { linkHash } of others.slice(linksMax - 1)) turn.delete(linkKey(linkHash));
  turn.put(linkKey(link.linkHash), link);
  sweep(turn);
}

/** Returns how many of the ended sessions were in use. */
export function endSessions(turn: Turn, shouldEnd: (session: Session) => boolean): number {
  const rows = sessionRows(turn).filter(shouldEnd);
  for (const { secretHash } of rows) turn.delete(sessionKey(secretHash));
  return rows.filter((row) => row.stage === 'complete' && isLive(turn, row)).length;
}

export function endSessionsAndLinks(turn: Turn, exceptId?: string): number {
  for (const { linkHash } of linkRows(turn)) turn.delete(linkKey(linkHash));
  return endSessions(turn, ({ id }) => id !== exceptId);
}

/** Ends the sessions and links that a clock which was ahead has given too much time. A sign-in link lasts at most a day. */
export function endFutureSessions(turn: Turn): void {
  const limitMs = turn.latestMs + skewMsMax;
  endSessions(turn, ({ createdMs, lastSeenMs }) => Math.max(createdMs, lastSeenMs) > limitMs);
  for (const { linkHash, expiresMs, isInvitation } of linkRows(turn))
    if (expiresMs > limitMs + (isInvitation ? invitationMsMax : dayMs)) turn.delete(linkKey(linkHash));
}

/** Deletes what has expired, and sets the timer for the next expiry. */
export function sweep(turn: Turn): void {
  const all = [
    ...sessionRows(turn).map((row) => ({ key: sessionKey(row.secretHash), endMs: endOf(row) })),
    ...linkRows(turn).map((row) => ({ key: linkKey(row.linkHash), endMs: row.expiresMs })),
  ];
  let nextMs = Infinity;
  for (const { key, endMs } of all) {
    if (endMs <= turn.nowMs) turn.delete(key);
    else nextMs = Math.min(nextMs, endMs);
  }
  if (nextMs !== Infinity) turn.setTimer('expire', nextMs);
}
