/** Configuration keys of log shipping. No key holds a secret, because `ringpost config check` prints every value. */
import { badConfigValue } from '../../config/codes.ts';
import {
  count,
  flag,
  gibibyte,
  kibibyte,
  mebibyte,
  milliseconds,
  oneOf,
  sizeBytes,
  text,
  trimmed,
} from '../../config/fields.ts';
import { isLoopback } from '../../config/loopback.ts';
import { type ConfigOf, configPart } from '../../config/schema.ts';
import { recordLevels } from '../logs/record.ts';
import type { TelemetryConfig } from '../tracing/config.ts';
import { hostOf, otlpLogTarget, syslogFacilities } from './options.ts';

const path = (does: string): ReturnType<typeof text> => text({ default: '', form: 'a path, or empty', does });

/** `checkUrl` validates it, because the error of a field would print a password that is part of the URL. */
const url = (example: string, does: string): ReturnType<typeof text> =>
  text({ default: '', tidy: trimmed, form: `a URL such as ${example}, or empty`, does });

const commonKeys = (receiver: string) => ({
  level: oneOf({
    default: 'info',
    values: recordLevels,
    does: `Minimum level of the records that are sent to ${receiver}. Lines other than events must also pass log.level. Audit records are always sent.`,
  }),
  caFile: path(`PEM file with the certificate authorities to trust for ${receiver}, instead of the built-in ones.`),
});

const otlpKeys = () => ({
  enabled: flag({
    default: 'false',
    does: 'Whether to send logs to the OTLP/HTTP receiver at telemetry.otlp.endpoint, with telemetry.otlp.headers.',
  }),
  ...commonKeys('the OTLP receiver'),
});

const elasticsearchKeys = () => ({
  url: url(
    'https://search.example.org:9200',
    'Elasticsearch or OpenSearch server to send logs to. Empty turns this off.',
  ),
  index: text({
    default: 'logs-ringpost-default',
    tidy: trimmed,
    pattern: /^[a-z0-9][a-z0-9._+-]{0,254}$/,
    form: 'a name of lower-case letters, digits and ._+-',
    does: 'Data stream, index or write alias that receives the logs.',
  }),
  username: text({
    default: '',
    tidy: trimmed,
    pattern: /^[^:\p{Cc}]*$/u,
    form: 'a user name without a colon, or empty',
    does: 'User for basic authentication. If empty, an API key is used where one is given.',
  }),
  passwordFile: path('File with the password of log.elasticsearch.username. If empty, ELASTICSEARCH_PASSWORD is read.'),
  apiKeyFile: path('File with an API key in its encoded form. If empty, ELASTICSEARCH_API_KEY is read.'),
  ...commonKeys('Elasticsearch'),
});

const splunkKeys = () => ({
  url: url('https://splunk.example.org:8088', 'Splunk HTTP Event Collector to send logs to. Empty turns this off.'),
  tokenFile: path('File with the token of the collector. If empty, SPLUNK_HEC_TOKEN is read.'),
  index: text({
    default: '',
    defaultText: 'the default index of the token',
    tidy: trimmed,
    pattern: /^[\w-]*$/,
    form: 'an index name, or empty',
    does: 'Splunk index that receives the logs. The token must allow it.',
  }),
  sourcetype: text({
    default: 'ringpost',
    tidy: trimmed,
    pattern: /^[\w:.-]+$/,
    form: 'a name of letters, digits and _:.-',
    does: 'Source type of the events in Splunk.',
  }),
  ...commonKeys('Splunk'),
  serverName: text({
    default: '',
    defaultText: 'the host of log.splunk.url',
    tidy: trimmed,
    pattern: /^(?![\d.]+$)[\w.-]*$/,
    form: 'a host name, or empty',
    does: "Name that the certificate of the collector must have. Splunk's default certificate has SplunkServerDefaultCert.",
  }),
});

const syslogKeys = () => ({
  url: url(
    'udp://127.0.0.1:514, tcp://logs.example.org:514 or tls://logs.example.org:6514',
    'Syslog server to send logs to, in the format of RFC 5424. Empty turns this off.',
  ),
  facility: oneOf({
    default: 'mail',
    values: Object.keys(syslogFacilities) as (keyof typeof syslogFacilities)[],
    does: 'Facility of the syslog messages.',
  }),
  structuredDataId: text({
    default: 'ringpost@32473',
    tidy: trimmed,
    pattern: /^(?=.{3,32}$)[\w.-]+@\d+(\.\d+)*$/,
    form: 'NAME@NUMBER, up to 32 characters',
    does: 'Name of the structured data element. 32473 is the enterprise number for examples; use your own if you have one.',
  }),
  messageBytesMax: count({
    default: 8000,
    min: 480,
    max: 65_000,
    does: 'Size in bytes to which a syslog message is shortened. Over UDP the limit is at most 2048.',
  }),
  certificate: path('PEM file with a client certificate, for a syslog server that requires one.'),
  key: path('PEM file with the private key of log.syslog.certificate, without a passphrase.'),
  ...commonKeys('the syslog server'),
});

export const shippingConfig = configPart({
  keys: () => ({
    log: {
      otlp: otlpKeys(),
      elasticsearch: elasticsearchKeys(),
      splunk: splunkKeys(),
      syslog: syslogKeys(),
      shipping: {
        bufferBytesMax: sizeBytes({
          default: 8 * mebibyte,
          min: 16 * kibibyte,
          max: gibibyte,
          does: 'Memory for the records that wait for one log destination. When it is full, new records are dropped and counted.',
        }),
        timeoutMs: milliseconds({
          default: 15_000,
          min: 500,
          max: 120_000,
          does: 'Time that a log destination has to accept one batch, after which the batch is sent again.',
        }),
      },
    },
  }),
  check({ log: { elasticsearch, splunk, syslog } }) {
    checkUrl('log.elasticsearch.url', elasticsearch.url, ['https:', 'http:']);
    checkUrl('log.splunk.url', splunk.url, ['https:', 'http:']);
    checkUrl('log.syslog.url', syslog.url, ['tls:', 'tcp:', 'udp:']);
    const { username, passwordFile, apiKeyFile } = elasticsearch;
    if (username === '' ? passwordFile !== '' : apiKeyFile !== '') {
      throw badConfigValue({
        problem: 'The keys of log.elasticsearch do not select one way to authenticate.',
        fix: 'set either username and passwordFile, or only apiKeyFile.',
      });
    }
    if ((syslog.certificate === '') !== (syslog.key === '')) {
      throw badConfigValue({
        problem: 'Only one of log.syslog.certificate and log.syslog.key is set.',
        fix: 'set both, or neither.',
      });
    }
  },
  warnings: (config, environment): string[] => [
    ...plainTextWarnings(config.log),
    // All parts receive the whole configuration.
    ...otlpLogTarget(config as typeof config & TelemetryConfig, environment).warnings,
  ],
});

export type ShippingKeys = ConfigOf<typeof shippingConfig>['log'];

const isLocal = (target: URL): boolean => target.hostname === 'localhost' || isLoopback(hostOf(target));

function plainTextWarnings(log: Readonly<Record<'elasticsearch' | 'splunk' | 'syslog', { url: string }>>): string[] {
  return (['elasticsearch', 'splunk', 'syslog'] as const).flatMap((name) => {
    const target = URL.parse(log[name].url);
    if (target === null || ['https:', 'tls:'].includes(target.protocol) || isLocal(target)) return [];
    return [`log.${name}.url does not use TLS, so personal data and any credentials cross the network unencrypted.`];
  });
}

function checkUrl(key: string, given: string, protocols: readonly string[]): void {
  if (given === '') return;
  const target = URL.parse(given);
  if (target === null || !protocols.includes(target.protocol) || target.hostname === '' || target.port === '0') {
    const starts = protocols.map((protocol) => `${protocol}//`).join(' or ');
    throw badConfigValue({ problem: `${key} is not a valid URL.`, fix: `write ${starts} followed by HOST:PORT.` });
  }
  if (target.username + target.password + target.search + target.hash !== '') {
    throw badConfigValue({
      problem: `${key} contains credentials, a query or a fragment.`,
      fix: 'remove them. Secrets are read from files or the environment: see docs/monitor/log-shipping.md.',
    });
  }
}
