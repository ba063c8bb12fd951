/** The configuration keys of outgoing HTTP. */
import { parseNetwork } from '../base/ip-networks.ts';
import { field } from '../config/fields.ts';
import { type ConfigOf, configPart } from '../config/schema.ts';
import { Secret } from '../config/secret.ts';

export const httpClientConfig = configPart({
  keys: () => ({
    httpClient: {
      proxy: field({
        does:
          'The proxy for outgoing HTTP and HTTPS: S3, log shipping and traces. ' +
          'It must allow CONNECT to their ports. Consul, etcd and other nodes are always reached directly. HTTPS_PROXY is not read.',
        default: '',
        form: 'an http or https URL without a path, such as http://proxy.example.net:3128, with an optional percent-encoded USER:PASSWORD@ before the host, or empty',
        isSecret: true,
        read: readProxy,
      }),
      noProxy: field({
        does:
          'Hosts that are reached without httpClient.proxy, in addition to localhost and loopback addresses. A name includes ' +
          'its subdomains. An address or a network applies only to URLs that contain an IP address.',
        default: '',
        form: 'host names, IP addresses or networks such as 10.0.0.0/8, without ports, as a list or separated by commas',
        read: readHosts,
      }),
    },
  }),
});

export type HttpClientConfig = ConfigOf<typeof httpClientConfig>;

function readProxy(value: unknown): Secret<string> | null | undefined {
  if (typeof value !== 'string') return undefined;
  if (value.trim() === '') return null;
  const url = URL.parse(value);
  const isValid = url !== null && /^https?:\/\/[^/]+\/$/.test(url.href) && url.port !== '0';
  return isValid ? new Secret(url.href) : undefined;
}

function readHosts(value: unknown): readonly string[] | undefined {
  const given = [value].flat();
  if (!given.every((each) => typeof each === 'string')) return undefined;
  const words =
    given
      .join(',')
      .toLowerCase()
      .match(/[^\s,]+/g) ?? [];
  const hosts = words.map((word) => word.replace(/^\*?\.|\.$/g, ''));
  return hosts.every((host) => parseNetwork(host) !== null || /^(?:[\w-]+\.)*(?!\d+$)[\w-]+$/.test(host))
    ? hosts
    : undefined;
}
