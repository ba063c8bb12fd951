/** Metrics of the protocol servers. SMTP, IMAP, POP3 and HTTP share most of them. */
import { latencyBounds, type MetricTable } from '../../runtime/observe/metric-table.ts';

export const edgeMetrics = {
  counters: {
    ringpost_mails_accepted_total: { help: 'Messages committed and acknowledged, by protocol.', label: 'edge' },
    ringpost_mails_returned_total: {
      help: 'Forwarded messages that looped back to this cluster. They are acknowledged but not stored again.',
      label: 'edge',
    },
    ringpost_mails_refused_total: { help: 'Rejected messages and recipients, by reply code.', label: 'reason' },
    ringpost_connections_refused_total: { help: 'Connections rejected before a session began.', label: 'reason' },
    ringpost_imap_commands_total: { help: 'IMAP commands, by name.', label: 'command' },
  },
  histograms: {
    ringpost_delivery_seconds: { help: 'Time from the end of DATA to the commit of a message.', bounds: latencyBounds },
  },
  gauges: {
    ringpost_sessions: { help: 'Open client sessions.' },
  },
} as const satisfies MetricTable;
