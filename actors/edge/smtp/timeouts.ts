/**
 * Disconnects clients that hold a session without using it: idle clients, unterminated commands, slow DATA and unread replies.
 * When memory is exhausted, it also disconnects slow clients that hold much of it. One timer serves all sessions, because a
 * timer per session would cost more than the session itself.
 */
import type { Edge } from './dialogue.ts';
import { replies } from './replies.ts';
import type { SmtpSession } from './session.ts';

/** Sessions are checked this often within the idle timeout, or within `paceWindowMs` if that is shorter. */
const looksPerSilence = 12;
/** A client that needs longer than this to resend what it holds gives way when memory is full. */
const paceWindowMs = 60_000;
/** Share of `connectionsMax` from which idle sessions make room for new ones. */
const pressureShare = 0.75;
/** Idle timeout under connection pressure. DATA is then measured over `paceWindowMs`. */
const pressureSilenceMsMax = 10_000;

interface Timeouts {
  readonly commandMs: number;
  /** Window over which the rate in DATA is measured. */
  readonly dataMs: number;
}

/** Returns a function that ends it. */
export function watchSessions(edge: Edge, sessions: () => Iterable<SmtpSession>): () => void {
  const everyMs = Math.max(1, Math.floor(Math.min(edge.limits.silenceMsMax, paceWindowMs) / looksPerSilence));
  let cancel = (): void => {};
  /** As the last look found them; null: nobody has asked since. */
  let hoarders: SmtpSession[] | null = null;
  const look = (): void => {
    const nowMs = edge.clock.monotonicMs();
    const timeouts = timeoutsOf(edge);
    hoarders = null;
    for (const session of sessions()) {
      const { intake } = session;
      // One that has just begun has not been looked at: nothing is known of its pace.
      intake.recentBytes = intake.lookedBytes === 0 ? Infinity : intake.receivedBytes - intake.lookedBytes;
      intake.lookedBytes = intake.receivedBytes;
      if (hasTimedOut(session, edge, timeouts, nowMs)) session.cutOff(replies.tooSlow);
    }
    cancel = edge.clock.after(everyMs, look);
  };
  cancel = edge.clock.after(everyMs, look);
  edge.memory.makeRoom = (bytes, heldBytesMin = 0) => {
    hoarders ??= [...sessions()].filter(isHoarding).sort(byHoarding);
    const usedBytesMax = edge.memory.usedBytes - bytes;
    while (edge.memory.usedBytes > usedBytesMax) {
      const index = hoarders.findLastIndex(({ intake }) => intake.heldBytes >= heldBytesMin);
      if (index < 0) return;
      const session = hoarders.splice(index, 1)[0]!;
      if (isHoarding(session)) session.end(replies.slowestOfAll);
    }
  };
  return () => cancel();
}

/**
 * It would need longer than `paceWindowMs` to send again what it holds. Others stay when no memory is left: a newcomer who is told to
 * come again costs less than a mail that is thrown away half-way.
 */
const isHoarding = ({ intake }: SmtpSession): boolean => intake.heldBytes > intake.recentBytes * looksPerSilence;

/** Who needs the longest comes last. */
const byHoarding = (a: SmtpSession, b: SmtpSession): number =>
  a.intake.heldBytes / (a.intake.recentBytes + 1) - b.intake.heldBytes / (b.intake.recentBytes + 1);

function timeoutsOf({ limits, stats }: Edge): Timeouts {
  const { silenceMsMax, connectionsMax } = limits;
  if (stats.sessions < connectionsMax * pressureShare) return { commandMs: silenceMsMax, dataMs: silenceMsMax };
  return { commandMs: Math.min(silenceMsMax, pressureSilenceMsMax), dataMs: Math.min(silenceMsMax, paceWindowMs) };
}

function hasTimedOut(session: SmtpSession, { limits }: Edge, timeouts: Timeouts, nowMs: number): boolean {
  // While it is we who keep the client waiting, it owes nothing.
  if (session.isWaiting) return false;
  if (!session.isReceiving) return nowMs - session.progressMs >= timeouts.commandMs;
  const measuredMs = nowMs - session.intake.dataMeasuredMs;
  if (measuredMs < timeouts.dataMs) return false;
  const bytes = session.intake.receivedBytes - session.intake.dataMeasuredBytes;
  session.intake.dataMeasuredMs = nowMs;
  session.intake.dataMeasuredBytes = session.intake.receivedBytes;
  return bytes < (limits.dataBytesPerSecondMin * measuredMs) / 1000;
}
