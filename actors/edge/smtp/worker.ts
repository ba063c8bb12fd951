/** Entry point of an SMTP worker thread. */
import { systemClock } from '../../../runtime/base/clock.ts';
import { systemRandom } from '../../../runtime/base/random.ts';
import type { CertificateSet } from '../../../runtime/threads/control-channel.ts';
import type { EdgeControl } from '../../../runtime/threads/control-channel.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { runEdgeWorker } from '../../../runtime/threads/worker-main.ts';
import { threadLogger } from '../../../runtime/observe/logger.ts';
import { mailEventLogOf } from '../../operations/mail-log/edge-log.ts';
import type { SettingsAnswers } from '../../base/settings/protocol.ts';
import type { SmtpLimits, SmtpSettings } from './limits.ts';
import type { SmtpListener } from './listener.ts';
import { startSmtpEdge } from './server.ts';
import { flatStats } from './stats.ts';

/** Plain data: it crosses a thread. */
export interface SmtpWorkerConfig {
  readonly listeners: readonly SmtpListener[];
  /** Null in all threads but one: a Unix socket cannot be shared. */
  readonly sendmailSocket?: string | null;
  readonly trustedNetworks: readonly string[];
  readonly hostname: string;
  readonly ownOrigin?: string;
  readonly dnsServers: readonly string[];
  readonly limits: Partial<SmtpLimits>;
  readonly settings: Partial<SmtpSettings>;
  readonly tls: CertificateSet | null;
  readonly drainDelayMs: number;
  readonly logLevel: string;
}

/** What the cluster's settings say about this edge. */
function settingsOf(all: SettingsAnswers['all']): Partial<SmtpSettings> {
  const number = (key: string): number => Number(all[key]?.value);
  return {
    recipientsMax: number('smtp.recipientsMax'),
    receivedMax: number('smtp.hopsMax'),
    bareLineEnds: all['smtp.bareLineEnds']?.value === 'refuse' ? 'refuse' : 'normalise',
    overQuotaIsPermanent: all['smtp.overQuotaIsPermanent']?.value === 'true',
    suppressesAll: all['suppression.appliesTo']?.value === 'all',
    sendmailDomain: all['sendmail.domain']?.value ?? '',
    sizeLimit: all['limits.messageBytesMax']?.value ?? 'config',
    defaultDomain: all['auth.defaultDomain']?.value ?? '',
  };
}

async function begin(core: CoreApi, config: SmtpWorkerConfig, name: string): Promise<EdgeControl> {
  const edge = await startSmtpEdge({
    core,
    listeners: config.listeners,
    sendmailSocket: config.sendmailSocket ?? null,
    trustedNetworks: config.trustedNetworks,
    hostname: config.hostname,
    ownOrigin: config.ownOrigin ?? '',
    dnsServers: config.dnsServers,
    limits: config.limits,
    settings: { sizeLimit: null, ...config.settings },
    tls: config.tls,
    drainDelayMs: config.drainDelayMs,
    clock: systemClock,
    random: systemRandom,
    log: threadLogger(name, config.logLevel),
    mailEvents: mailEventLogOf(name),
  });
  const unfollow = core.subscribe('settings', (value) =>
    edge.applySettings(settingsOf(value as SettingsAnswers['all'])),
  );
  return {
    async stop(graceMs) {
      unfollow();
      await edge.stop(graceMs);
    },
    stats: () => Promise.resolve(flatStats(edge.stats())),
    reloadCertificate: (pem) => Promise.resolve(edge.reloadCertificate(pem)),
  };
}

runEdgeWorker(begin, { expectsBursts: true });
