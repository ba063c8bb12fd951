/** Configuration keys of service discovery. No key holds a secret, because `ringpost config check` prints every value. */
import { isIP } from 'node:net';
import { badConfigValue } from '../../runtime/config/codes.ts';
import { field, milliseconds, text, trimmed } from '../../runtime/config/fields.ts';
import { entriesOf, parseHostPort } from '../../runtime/config/host-ports.ts';
import { isLoopback } from '../../runtime/config/loopback.ts';
import { formatRegistryUrl, parseRegistryUrl, registryUrlForm } from '../../runtime/config/registry-url.ts';
import { type ConfigOf, configPart } from '../../runtime/config/schema.ts';

export const tokenVariable = 'CONSUL_HTTP_TOKEN';
export const passwordVariable = 'DISCOVERY_PASSWORD';

const path = (does: string): ReturnType<typeof text> => text({ default: '', form: 'a path, or empty', does });

export const discoveryConfig = configPart({
  keys: () => ({
    discovery: {
      url: field({
        default: '',
        isSecret: true,
        form: `${registryUrlForm} without credentials, several separated by commas or as a list, or empty`,
        read: readUrls,
        does:
          'Service registry in which this node registers its services. Empty turns registration off. Append +tls to ' +
          'the scheme for TLS, as in etcd+tls://. The name or path defaults to ringpost, and must differ between ' +
          'clusters. Several servers of etcd or ZooKeeper are tried in turn. To find other nodes in the registry, ' +
          'also put the URL in mesh.seeds.',
      }),
      address: field({
        default: '',
        defaultText: 'the address of each listener',
        form: 'a host name or an IP address without a port, or empty',
        read: readHost,
        does:
          'Host that is registered for the client listeners of this node. Set it behind NAT. If it is empty, a ' +
          'listener on all interfaces is registered with the host of the mesh address.',
      }),
      ttlMs: milliseconds({
        default: 15_000,
        min: 3_000,
        max: 300_000,
        does: 'Time after which the registry drops a node that has failed. The node renews its entries three times as often.',
      }),
      tokenFile: path(`File with the ACL token for Consul. If empty, ${tokenVariable} is read.`),
      username: text({
        default: '',
        tidy: trimmed,
        pattern: /^[^:\p{Cc}]*$/u,
        form: 'a user name without a colon, or empty',
        does: 'User for etcd, or for the digest authentication of ZooKeeper.',
      }),
      passwordFile: path(`File with the password of discovery.username. If empty, ${passwordVariable} is read.`),
      caFile: path(
        'PEM file with the certificate authorities to trust for the registry, instead of the built-in ones.',
      ),
      certificate: path('PEM file with a client certificate, for a registry that requires one.'),
      key: path('PEM file with the private key of discovery.certificate, without a passphrase.'),
    },
  }),
  check({ discovery }) {
    const urls = discovery.url.map((url) => parseRegistryUrl(url)!);
    if (new Set(urls.map(({ kind, name }) => `${kind} ${name}`)).size > 1) {
      throw badConfigValue({
        problem: 'The URLs in discovery.url name different registries or paths.',
        fix: 'list only servers of one registry, each with the same path.',
      });
    }
    // A service belongs to the agent that registered it, so a second agent would list the node twice.
    if (urls.length > 1 && urls[0]?.kind === 'consul') {
      throw badConfigValue({
        problem: 'discovery.url names several Consul agents.',
        fix: 'name only the agent on the machine of this node.',
      });
    }
    if (discovery.username === '' && discovery.passwordFile !== '') {
      throw badConfigValue({
        problem: 'discovery.passwordFile is set without discovery.username.',
        fix: 'set discovery.username. For a Consul token, use discovery.tokenFile.',
      });
    }
    if ((discovery.certificate === '') !== (discovery.key === '')) {
      throw badConfigValue({
        problem: 'Only one of discovery.certificate and discovery.key is set.',
        fix: 'set both, or neither.',
      });
    }
  },
  warnings(config, environment): string[] {
    // All parts receive the whole configuration.
    const { discovery, mesh } = config as typeof config & { readonly mesh: { readonly seeds: readonly string[] } };
    const hasToken = discovery.tokenFile !== '' || (environment[tokenVariable] ?? '') !== '';
    return [...new Set([...discovery.url, ...mesh.seeds])].flatMap((given) => {
      const url = parseRegistryUrl(given);
      if (url === null || url.isTls) return [];
      const remedy = `Use ${url.kind}+tls:// instead.`;
      if (discovery.caFile !== '' || discovery.certificate !== '')
        return [`${given} does not use TLS, so discovery.caFile and discovery.certificate do not apply. ${remedy}`];
      const hasSecret = url.kind === 'consul' ? hasToken : discovery.username !== '';
      if (!hasSecret || url.host === 'localhost' || isLoopback(url.host)) return [];
      return [`${given} does not use TLS, so its credentials cross the network unencrypted. ${remedy}`];
    });
  },
});

export type DiscoveryKeys = ConfigOf<typeof discoveryConfig>['discovery'];

function readUrls(value: unknown): readonly string[] | undefined {
  const urls = entriesOf(value)?.map((entry) => parseRegistryUrl(entry.trim()));
  return urls?.every((url) => url !== null) ? urls.map(formatRegistryUrl) : undefined;
}

function readHost(value: unknown): string | undefined {
  if (typeof value !== 'string') return undefined;
  const host = value.trim();
  return host === '' || isIP(host) !== 0 ? host : parseHostPort(`${host}:1`)?.host;
}
