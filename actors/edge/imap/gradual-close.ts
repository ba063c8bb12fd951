/** Closes the sessions of a drained node a few at a time, so that their logins do not reach the other nodes all at once. */
import type { Clock } from '../../../runtime/base/clock.ts';

interface ClosableSession {
  /** Closes the session now if it is idle, and otherwise after the running command. */
  letGo(): void;
}

/** At least one session is closed in each step, so a node with few sessions does not use the whole period. */
const stepMs = 100;

/** Returns a function that spares the sessions that are left. @param open loses a session when it closes */
export function closeGradually(open: ReadonlySet<ClosableSession>, clock: Clock, periodMs: number): () => void {
  const asked = new WeakSet<ClosableSession>();
  const perStep = Math.max(1, open.size / Math.max(1, Math.floor(periodMs / stepMs)));
  let due = 0;
  const step = (): void => {
    due += perStep;
    for (const session of open) {
      if (due < 1) break;
      if (asked.has(session)) continue;
      asked.add(session);
      due--;
      session.letGo();
    }
    // The steps go on, because a connection that was admitted earlier may still be in its TLS handshake.
    cancel = clock.after(stepMs, step);
  };
  let cancel = clock.after(stepMs, step);
  return () => cancel();
}
