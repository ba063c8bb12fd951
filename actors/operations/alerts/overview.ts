/** What `ringpost alerts` and `ringpost status` read from a node's monitor, and how silences are changed. */
import { formatTime } from '../../../runtime/cli/units.ts';
import { noSuchSilence, unknownAlert } from './codes.ts';
import { type Alert, isFiring, isSilenced, keyOf, type Silence } from './ledger.ts';
import type { Monitor } from './monitor.ts';
import type { RuleTable } from './rules.ts';

export interface ShownAlert extends Omit<Alert, 'startedMs'> {
  readonly state: 'firing' | 'pending';
  readonly startedAt: string;
  readonly isSilenced: boolean;
}

export interface ShownSilence extends Pick<Silence, 'alert' | 'node' | 'reason'> {
  readonly until: string;
}

export interface AlertsOverview {
  /** Null until a node has read the settings. */
  readonly notifier: string | null;
  readonly alerts: readonly ShownAlert[];
  readonly silences: readonly ShownSilence[];
  /** `error` is that of the last attempt, while it is being retried. */
  readonly receivers: readonly { readonly receiver: string; readonly error: string | null }[];
  /** The result of each node's last test message: `ok`, `failed`, `waiting` or `off`. */
  readonly canaries: readonly { readonly node: string; readonly state: string; readonly error: string | null }[];
  /** Nodes that are down, starting, or of an older release. Their queues and rates are not checked. */
  readonly missingNodes: readonly string[];
}

const shownSilence = ({ alert, node, reason, untilMs }: Silence): ShownSilence => ({
  alert,
  node,
  reason,
  until: formatTime(untilMs),
});

export function overviewOf(monitor: Monitor, nowMs: number): AlertsOverview {
  const { ledger, peers, notifier } = monitor;
  const { pending, failures } = peers.current.get(notifier ?? '') ?? monitor.bulletin;
  const shown = (state: ShownAlert['state'], each: Alert): ShownAlert => {
    const { alert, node, severity, summary, fix, startedMs } = each;
    const startedAt = formatTime(startedMs);
    return { alert, node, state, severity, summary, fix, startedAt, isSilenced: isSilenced(ledger, each, nowMs) };
  };
  const names = new Set([...monitor.receivers.map(({ name }) => name), ...failures.map(({ receiver }) => receiver)]);
  return {
    notifier,
    alerts: [
      ...ledger.episodes.filter(isFiring).map((each) => shown('firing', each)),
      ...pending.map((each) => shown('pending', each)),
    ],
    silences: ledger.silences.filter(({ untilMs }) => untilMs > nowMs).map(shownSilence),
    receivers: [...names].map((receiver) => ({
      receiver,
      error: failures.find((failure) => failure.receiver === receiver)?.error ?? null,
    })),
    canaries: [...peers.current, [peers.self, monitor.bulletin] as const]
      .map(([node, { canary }]) => ({ node, state: canary.state, error: canary.error || null }))
      .sort((a, b) => a.node.localeCompare(b.node)),
    missingNodes: peers.silent.map(({ node }) => node),
  };
}

/** Returns the name as it is in the table, or `all`. @throws {OperationError} `unknownAlert` */
export function alertNamed(rules: RuleTable, typed: string): string {
  const names = Object.keys(rules);
  const found = [...names, 'all'].find((name) => name.toLowerCase() === typed.toLowerCase());
  if (found === undefined) throw unknownAlert(typed, names);
  return found;
}

export interface SilenceOrder extends Pick<Silence, 'alert' | 'node' | 'reason'> {
  /** 0 lifts the silence. */
  readonly forMs: number;
}

/** Needs no quorum. Nodes that are down learn of it when they return. @throws {OperationError} `noSuchSilence` */
export async function silence(
  monitor: Monitor,
  { forMs, ...order }: SilenceOrder,
  nowMs: number,
): Promise<ShownSilence> {
  await monitor.publish();
  const before = monitor.ledger.silences.find((each) => keyOf(each) === keyOf(order));
  if (forMs === 0 && (before === undefined || before.untilMs <= nowMs)) throw noSuchSilence(keyOf(order).trim());
  // It must replace the one before, even if that came from a node whose clock is ahead.
  const updatedMs = Math.max(nowMs, (before?.updatedMs ?? 0) + 1);
  const changed = { ...order, untilMs: forMs === 0 ? 0 : nowMs + forMs, updatedMs };
  await monitor.publish({ episodes: [], silences: [changed] });
  return shownSilence({ ...changed, untilMs: nowMs + forMs });
}
