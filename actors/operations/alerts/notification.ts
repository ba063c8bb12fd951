/** The forms of a notification: the webhook body, the alert for Alertmanager, and the mail. `docs/monitor/alerts.md` documents them. */
import { escapeHtml } from '../../../runtime/base/html.ts';
import { formatDuration, formatTime, safeText } from '../../../runtime/cli/units.ts';
import type { Episode } from './ledger.ts';

export interface Origin {
  /** The first local domain, or the host name if there is none. */
  readonly cluster: string;
  readonly clusterId: string;
  readonly sentBy: string;
}

export interface Notification extends Origin {
  readonly episode: Episode;
  readonly status: 'firing' | 'resolved';
}

export const testAlert = 'Test';

const docsOf = ({ alert }: Episode): string =>
  alert === testAlert ? 'docs/monitor/alerts.md' : `docs/troubleshooting.md#${alert.toLowerCase()}`;

export function subjectOf({ episode, status, cluster }: Notification): string {
  return `[${status.toUpperCase()}] ${episode.alert}${episode.node === null ? '' : ` ${episode.node}`} (${cluster})`;
}

export function linesOf({ episode, status }: Notification): string[] {
  const { summary, fix, startedMs, resolvedMs } = episode;
  if (status === 'resolved' && resolvedMs !== null) {
    return [`Resolved after ${formatDuration(resolvedMs - startedMs)}.`, `Last seen: ${safeText(summary)}`];
  }
  return [safeText(summary), `Since: ${formatTime(startedMs)}`, `Fix: ${safeText(fix)}`, `See ${docsOf(episode)}`];
}

/** Slack reads these three as markup, so `<!channel>` in the reply of a remote server would notify everyone. */
const escapedForSlack = (text: string): string => escapeHtml(text, 'betweenTags');

/** With `/slack` at its end, the URL takes the usual body. */
const discordUrl = /^https:\/\/(?:\w+\.)?discord(?:app)?\.com\/api\/(?:v\d+\/)?webhooks\/\d+\/[\w-]+\/?(?:\?|$)/i;
const discordCharactersMax = 2_000;

export function webhookBody(notification: Notification, url: string): object {
  const text = [subjectOf(notification), ...linesOf(notification)].join('\n');
  // Without `allowed_mentions`, `@everyone` in the reply of a remote server would notify everyone.
  if (discordUrl.test(url))
    return { content: text.slice(0, discordCharactersMax).toWellFormed(), allowed_mentions: { parse: [] } };
  const { episode, status, cluster, clusterId, sentBy } = notification;
  const { id, alert, node, severity, summary, fix, startedMs, resolvedMs } = episode;
  return {
    text: escapedForSlack(text),
    id,
    status,
    alert,
    node,
    severity,
    summary,
    fix,
    startedAt: formatTime(startedMs),
    resolvedAt: status === 'resolved' && resolvedMs !== null ? formatTime(resolvedMs) : null,
    cluster,
    clusterId,
    sentBy,
    docs: docsOf(episode),
  };
}

/** Alertmanager resolves an alert that is not sent again before its `endsAt`. The margin covers a change of the notifier. */
export const alertmanagerResendMs = 60_000;
const alertmanagerValidMs = 20 * 60_000;

/** The labels identify the alert, so they contain nothing that depends on the notifying node. */
export function alertmanagerBody({ episode, status, cluster, clusterId }: Notification, nowMs: number): object {
  const { alert, node, severity, summary, fix, startedMs, resolvedMs } = episode;
  const endsMs =
    resolvedMs !== null && (status === 'resolved' || alert === testAlert) ? resolvedMs : nowMs + alertmanagerValidMs;
  return [
    {
      labels: {
        alertname: alert,
        severity,
        source: 'ringpost',
        cluster: clusterId,
        ...(node === null ? {} : { node }),
      },
      annotations: { summary, description: `Fix: ${fix}`, runbook: docsOf(episode), domain: cluster },
      startsAt: new Date(startedMs).toISOString(),
      endsAt: new Date(Math.max(startedMs, endsMs)).toISOString(),
    },
  ];
}
