/** Configuration keys of the runtime: the identity of a node, its resolvers, certificate, log and store. */
import { resolve, sep } from 'node:path';
import { dayMs, minuteMs } from '../base/durations.ts';
import { certificatePairs } from '../config/certificate-pairs.ts';
import { badConfigValue } from '../config/codes.ts';
import { count, flag, gibibyte, mebibyte, milliseconds, oneOf, sizeBytes, text, trimmed } from '../config/fields.ts';
import { type ConfigOf, configPart } from '../config/schema.ts';
import type { watchdogConfig } from '../watchdog/config.ts';

/** Letters, digits and hyphens between dots (RFC 1123 §2.1), up to 253 characters. */
const hostnamePattern = /^(?=.{1,253}$)[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$/i;

export const nodeConfig = configPart({
  keys: (machine) => ({
    data: text({
      default: './data',
      form: 'a path',
      does:
        'Data directory of this node, for its store, replication log, generated certificate and admin socket. It ' +
        'is created if it does not exist. Give each node its own directory on a local disk: the fsync latency of ' +
        'that disk limits how fast writes are acknowledged.',
    }),
    hostname: text({
      default: machine.hostname,
      defaultText: 'the host name of the machine',
      pattern: hostnamePattern,
      tidy: (value) => (typeof value === 'string' ? value.trim().replace(/\.$/, '') : value),
      form: 'a host name such as node1.example.org',
      does: 'Host name of this node, which its self-signed certificate also uses.',
    }),
    node: {
      id: text({
        default: 'n1',
        pattern: /^[a-z0-9][a-z0-9-]{0,31}$/,
        tidy: trimmed,
        form: 'up to 32 characters (a-z, 0-9 and -)',
        does:
          'Name of this node in its cluster. It is written to the data directory at the first start and cannot be ' +
          'changed.',
      }),
    },
  }),
});

export const dnsConfig = configPart({
  keys: () => ({
    dns: {
      servers: text({
        default: '',
        defaultText: 'the system resolvers',
        form: 'IP addresses such as 192.0.2.53 or 127.0.0.1:5353, separated by spaces or commas, or empty',
        tidy: (value) => trimmed(Array.isArray(value) ? value.join(', ') : value),
        pattern: /^(?:(?:\d+\.\d+\.\d+\.\d+(?::\d+)?|\[[\da-f:.]+\](?::\d+)?|[\da-f:]+)(?:[\s,]+|$))*$/i,
        does: 'DNS resolvers for the DNS names in mesh.seeds. A nearby caching resolver works best.',
      }),
    },
  }),
});

const reloaded =
  'It is reloaded when it changes. If the new file is invalid, the node logs an error and keeps the old one.';

export const tlsConfig = configPart({
  keys: () => ({
    tls: {
      certificate: text({
        default: '',
        form: 'a path, or empty',
        does: `PEM file with the certificate and its chain. If empty, the node creates a self-signed certificate at its first start. ${reloaded}`,
      }),
      key: text({
        default: '',
        form: 'a path, or empty',
        does: `PEM file with the private key of tls.certificate, without a passphrase. ${reloaded}`,
      }),
      extraCertificates: certificatePairs({
        does:
          'Further certificate files, each with its key. A client gets the one that covers the name it asks for ' +
          '(SNI), wildcards included. They are reloaded like tls.certificate, and win over ACME certificates.',
      }),
      expiryWarnDays: count({
        default: 14,
        min: 0,
        max: 365,
        does:
          'Days before its expiry from which the certificate is reported as a problem. Lower it for short-lived ' +
          'certificates. With 0, only an expired certificate is reported.',
      }),
    },
  }),
  check({ tls }) {
    if ((tls.certificate === '') === (tls.key === '')) return;
    throw badConfigValue({
      problem: 'Only one of tls.certificate and tls.key is set.',
      fix: 'set both, or set neither to use a self-signed certificate.',
    });
  },
});

export const logConfig = configPart({
  keys: () => ({
    log: {
      level: oneOf({
        default: 'info',
        values: ['trace', 'debug', 'info', 'warn', 'error', 'fatal', 'silent'],
        does:
          'Minimum level of log lines, which are written to standard error as JSON. debug writes several lines per ' +
          'session.',
      }),
      storeBytesMax: sizeBytes({
        default: 512 * mebibyte,
        min: 0,
        max: 64 * gibibyte,
        does:
          'Maximum size of the local log store, which "ringpost logs" and the search of "ringpost trace" read. The ' +
          'oldest lines are deleted first. 0 turns the store off, and leaves its files in <data>/logs.',
      }),
      storeAgeMsMax: milliseconds({
        default: 30 * dayMs,
        min: minuteMs,
        max: 3_650 * dayMs,
        does: 'Age after which lines are deleted from the local log store.',
      }),
    },
  }),
});

export const storeConfig = configPart({
  keys: () => ({
    store: {
      freeBytesMin: sizeBytes({
        default: 256 * mebibyte,
        min: 16 * mebibyte,
        max: 1024 * gibibyte,
        does:
          'Free disk space below which new data is rejected. The node then hands over its shards. ' +
          'Below a quarter of this value it accepts only deletions, and stops replicating while the other nodes ' +
          'have a majority. A higher value leaves space unused.',
      }),
      mapBytesMax: sizeBytes({
        default: 1024 * gibibyte,
        min: 64 * mebibyte,
        max: 64 * 1024 * gibibyte,
        does:
          'Limit for the data in the store. The node is low on space at 90% of it, and accepts only deletions at 97.5%. ' +
          'Recent writes count at least twice, because the log holds a second copy, so a burst can be rejected for ' +
          'some seconds before the store is full. The file also holds free pages, and can grow beyond the limit. ' +
          'It reserves only address space, so lower it only to limit disk use where the file system has no quota.',
      }),
      conversionBytesPerSecond: sizeBytes({
        default: 32 * mebibyte,
        min: 16 * 1024,
        max: 16 * gibibyte,
        does:
          'Rate limit for rewriting existing rows after an upgrade, when encryption is turned on, and for "ringpost ' +
          'store rotate-key --reencrypt". Whatever the limit, the conversion pauses for half of the time.',
      }),
      compression: flag({
        default: 'true',
        does:
          'Whether this node compresses the bodies and rows that it stores. A change affects only new data, and ' +
          'compressed data stays readable.',
      }),
      keyFile: text({
        default: '',
        form: 'a path, or empty',
        does:
          'File with the key that encrypts the data of this node, from "ringpost store keygen". Keep it outside the ' +
          'data directory, and keep a copy. Existing data is converted in the background. From then on, the node ' +
          'does not start without the key.',
      }),
      keyCredential: text({
        default: '',
        pattern: /^(?!\.\.?$)[^\0/]*$/,
        tidy: trimmed,
        form: 'the name of a credential, or empty',
        does:
          'Name of the systemd credential that holds the key, instead of store.keyFile. The unit supplies it with ' +
          'LoadCredential= or LoadCredentialEncrypted=.',
      }),
      keyCommand: text({
        default: '',
        tidy: trimmed,
        form: 'a shell command, or empty',
        does:
          'Shell command that prints the key, instead of store.keyFile, for a key management service. It runs at ' +
          'each start. Do not put a secret in it: "ringpost config check" and the process list show it.',
      }),
      keyCommandTimeoutMs: milliseconds({
        default: 30_000,
        min: 100,
        max: 10 * minuteMs,
        does: 'Time after which store.keyCommand is ended and the start fails.',
      }),
    },
  }),
  check({ store }) {
    const given = keySourcesOf(store);
    if (given.length <= 1) return;
    throw badConfigValue({
      problem: `The store key has more than one source: ${given.join(', ')}.`,
      fix: 'keep one, and set the others to "".',
    });
  },
  warnings(config) {
    // `nodeConfig` declares this key.
    const { data } = config as typeof config & { readonly data: string };
    const { keyFile } = config.store;
    if (keyFile === '' || !resolve(keyFile).startsWith(resolve(data) + sep)) return [];
    return [
      'store.keyFile is inside the data directory, so a copy of the directory can be decrypted. Move the key elsewhere.',
    ];
  },
});

const keySources = ['keyFile', 'keyCredential', 'keyCommand'] as const;
export const keySourceNames: readonly string[] = keySources.map((name) => `store.${name}`);

/** Returns the names of the configuration keys that name a source of the store key. */
export function keySourcesOf(store: Readonly<Record<(typeof keySources)[number], string>>): string[] {
  return keySources.filter((name) => store[name] !== '').map((name) => `store.${name}`);
}

export type RuntimeConfig = ConfigOf<
  [typeof nodeConfig, typeof dnsConfig, typeof tlsConfig, typeof logConfig, typeof storeConfig, typeof watchdogConfig]
>;
