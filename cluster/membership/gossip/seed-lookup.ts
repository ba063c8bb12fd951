/**
 * Resolves a seed: all addresses of a host name, the targets of SRV records, the nodes in a service registry, or the entries of a file.
 *
 * Guarantees: results are bounded and untrusted. A node found this way must still present a certificate of the cluster.
 */
import { lookup, Resolver } from 'node:dns/promises';
import { readFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { formatHostPort, parseSeed } from '../../../runtime/config/host-ports.ts';
import type { ConnectionOptions } from '../../discovery/connection.ts';
import { seedNotFound } from './codes.ts';

/** More would keep a node dialling for minutes. */
const placesMax = 64;
const answerMsMax = 2_000;

/**
 * @param servers DNS servers as `address` or `address:port`. Without any, those of the system are used.
 * @param registries provides the credentials for seeds that name a service registry
 */
export function seedLookup(
  servers: readonly string[],
  registries: ConnectionOptions,
): (entry: string) => Promise<readonly string[]> {
  const dns = new Resolver({ timeout: answerMsMax, tries: 2 });
  if (servers.length > 0) dns.setServers([...servers]);

  const addressesOf = async (host: string): Promise<readonly string[]> => {
    if (isIP(host) !== 0) return [host];
    const asked = servers.length === 0 ? [] : await Promise.allSettled([dns.resolve4(host), dns.resolve6(host)]);
    const found = asked.flatMap((answer) => (answer.status === 'fulfilled' ? answer.value : []));
    // What the machine itself knows: /etc/hosts, and the search list that containers have.
    return found.length > 0 ? found : (await lookup(host, { all: true })).map(({ address }) => address);
  };
  const placesOf = async (host: string, port: number): Promise<readonly string[]> =>
    (await addressesOf(host)).map((address) => formatHostPort({ host: address, port }));

  const placesIn = async (entry: string, isInFile: boolean): Promise<readonly string[]> => {
    const seed = parseSeed(entry);
    // An invalid URL may contain a password.
    if (seed === null || (isInFile && seed.kind === 'file'))
      throw seedNotFound(entry.replace(/:\/\/.*/, '://...'), 'it is not a valid node address');
    if (seed.kind === 'host') return placesOf(seed.host, seed.port);
    if (seed.kind === 'registry') {
      const { listMeshAt } = await import('../../discovery/connection.ts');
      return listMeshAt(seed.url, registries);
    }
    if (seed.kind === 'srv') {
      const records = (await dns.resolveSrv(seed.name)).toSorted((a, b) => a.priority - b.priority).slice(0, placesMax);
      return found(await Promise.allSettled(records.map(({ name, port }) => placesOf(name, port))));
    }
    const text = await readFile(seed.path, 'utf8');
    const words = text
      .replaceAll(/#.*/g, '')
      .split(/[\s,]+/)
      .filter((word) => word !== '');
    return found(await Promise.allSettled(words.slice(0, placesMax).map((word) => placesIn(word, true))));
  };

  return async (entry) => {
    try {
      return (await placesIn(entry, false)).slice(0, placesMax);
    } catch (cause) {
      throw seedNotFound(entry, cause);
    }
  };
}

/** One that fails hides none of the others; when all do, the first says why. */
function found(answers: readonly PromiseSettledResult<readonly string[]>[]): readonly string[] {
  const places = answers.flatMap((answer) => (answer.status === 'fulfilled' ? answer.value : []));
  const failed = answers.find((answer) => answer.status === 'rejected');
  if (places.length === 0 && failed !== undefined) throw failed.reason;
  return places;
}
