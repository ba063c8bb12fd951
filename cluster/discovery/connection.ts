/**
 * A connection to a registry that survives failures: it limits the duration of each call, and after a failure it discards its
 * client and moves on to the next server.
 */
import type { Clock } from '../../runtime/base/clock.ts';
import { OperationError } from '../../runtime/base/errors.ts';
import { safeText } from '../../runtime/cli/units.ts';
import { formatRegistryUrl, type RegistryKind, type RegistryUrl } from '../../runtime/config/registry-url.ts';
import type { Environment } from '../../runtime/config/schema.ts';
import { registryUnreachable } from './codes.ts';
import type { DiscoveryKeys } from './config.ts';
import { openConsul } from './consul.ts';
import { readCredentials } from './credentials.ts';
import { openEtcd } from './etcd.ts';
import type { OpenRegistry, Registry } from './registry.ts';
import { openZooKeeper } from './zookeeper/zookeeper.ts';

const clients: Readonly<Record<RegistryKind, OpenRegistry>> = { consul: openConsul, etcd: openEtcd, zk: openZooKeeper };

export interface ConnectionOptions {
  readonly keys: DiscoveryKeys;
  readonly clock: Clock;
  readonly environment: Environment;
}

/** With the default TTL, this leaves time to reach another server before the entries expire. */
const callMsMax = 4_000;

export class RegistryConnection {
  readonly #urls: readonly RegistryUrl[];
  readonly #o: ConnectionOptions;
  #failures = 0;
  #client: Registry | null = null;
  #abort: ((reason: string) => void) | null = null;

  /** @param urls at least one server, all of the same registry */
  constructor(urls: readonly RegistryUrl[], options: ConnectionOptions) {
    this.#urls = urls;
    this.#o = options;
  }

  /** Runs one call. The previous one must have settled. @throws {OperationError} */
  async call<T>(act: (registry: Registry) => Promise<T>): Promise<T> {
    const { keys, clock, environment } = this.#o;
    const url = this.#urls[this.#failures % this.#urls.length]!;
    const { promise: aborted, reject } = Promise.withResolvers<never>();
    const abort = (reason: string): void => reject(new Error(reason));
    this.#abort = abort;
    const cancel = clock.after(callMsMax, () => abort(`it did not respond within ${callMsMax / 1000} s`));
    try {
      if (this.#client === null) {
        const credentials = await Promise.race([aborted, readCredentials(url, keys, environment)]);
        this.#client = clients[url.kind]({ url, clock, ttlMs: keys.ttlMs, ...credentials });
      }
      return await Promise.race([aborted, act(this.#client)]);
    } catch (error) {
      this.#failures++;
      this.#discardClient();
      throw error instanceof OperationError ? error : registryUnreachable(formatRegistryUrl(url), reasonOf(error));
    } finally {
      cancel();
      this.#abort = null;
    }
  }

  /** Rejects the call in progress. A later call connects again. */
  close(): void {
    this.#abort?.('the connection was closed');
    this.#discardClient();
  }

  #discardClient(): void {
    this.#client?.close();
    this.#client = null;
  }
}

/** Returns the mesh addresses that are registered at one server. @throws {OperationError} */
export async function listMeshAt(url: RegistryUrl, options: ConnectionOptions): Promise<readonly string[]> {
  const connection = new RegistryConnection([url], options);
  try {
    return await connection.call((registry) => registry.listMesh());
  } finally {
    connection.close();
  }
}

/** OpenSSL errors have a short `reason`. The error for a host with several addresses has only a code. */
function reasonOf(error: unknown): string {
  const { reason, message, code } = error as NodeJS.ErrnoException & { readonly reason?: string };
  return safeText((reason ?? (message || code) ?? 'the connection failed').slice(0, 200).replace(/[\s.:]+$/, ''));
}
