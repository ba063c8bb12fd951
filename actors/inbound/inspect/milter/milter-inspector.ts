/** Runs the milters in order. Each sees the changes of those before it. Allow lists do not apply: a milter may scan for viruses. */
import type { InspectorContext } from '../inspector-row.ts';
import type { Inspector, Reason, Verdict } from '../inspector.ts';
import { backstopMs, ScannerGuard } from '../scanners/guard.ts';
import { MilterSession, type MilterTarget } from './milter-session.ts';

export function milterInspector(context: Omit<InspectorContext, 'resolver' | 'random'>): Inspector {
  const { setting, hostname } = context;
  const targets = new Map<string, MilterTarget>();

  function targetOf(address: string): MilterTarget {
    const target = targets.get(address) ?? { address, hostname, guard: new ScannerGuard(context, 'milter') };
    targets.set(address, target);
    return target;
  }

  return {
    name: 'milter',
    get timeoutMs() {
      return targets.size * backstopMs(context, 'milter');
    },
    open(client) {
      const addresses = setting('milter.addresses').match(/\S+/g) ?? [];
      const sessions = addresses.map((address) => new MilterSession(targetOf(address), client));
      const isEnforced = (): boolean => setting('inbound.enforce') !== 'false';
      const inTurn = (ask: Ask): Promise<Verdict | null> => combine(sessions, isEnforced(), ask);
      return {
        mail: ({ reversePath }, step) => inTurn((session) => session.mail(reversePath, step)),
        rcpt: ({ normalised }, step) => inTurn((session) => session.rcpt(normalised, step)),
        data: (mail, step) =>
          inTurn((session, bytes) => session.data({ ...mail, bytes: bytes ?? mail.bytes }, step, isEnforced())),
        close: () => sessions.forEach((session) => session.close()),
      };
    },
  };
}

type Ask = (session: MilterSession, changed: Verdict['bytes']) => Promise<Verdict | null>;

/** The first objection decides. Without enforcement the transaction goes on, so the later milters must still get the event. */
async function combine(sessions: readonly MilterSession[], isEnforced: boolean, ask: Ask): Promise<Verdict | null> {
  const reasons: Reason[] = [];
  let bytes: Verdict['bytes'];
  let objection: Verdict | null = null;
  let kind: 'accept' | 'junk' = 'accept';
  for (const session of sessions) {
    const verdict = await ask(session, bytes);
    if (verdict === null) continue;
    reasons.push(...(verdict.reasons ?? []));
    bytes = verdict.bytes ?? bytes;
    if (verdict.kind === 'junk') kind = 'junk';
    else if (verdict.kind !== 'accept') objection ??= verdict;
    if (objection !== null && isEnforced) break;
  }
  if (reasons.length === 0) return null;
  return { ...(objection ?? { kind }), reasons, ...(bytes === undefined ? {} : { bytes }) };
}
