/**
 * The interface to one server of a service registry. Consul, etcd and ZooKeeper implement it.
 *
 * The caller makes one call at a time and limits its duration. After a failure or a timeout it calls `close` and opens a new client,
 * perhaps to another server. So a client needs no timeouts, retries or reconnects, but must take over the entries that an earlier
 * client of the same node left behind.
 */
import type { Clock } from '../../runtime/base/clock.ts';
import type { RegistryUrl } from '../../runtime/config/registry-url.ts';

export interface Service {
  /** `mesh`, or the configuration section of a listener, such as `smtp`. */
  readonly name: string;
  readonly host: string;
  readonly port: number;
  /** The reason why the service is unhealthy, or null if it is healthy. */
  readonly problem: string | null;
}

export interface Registration {
  readonly node: string;
  /** Facts for consumers of the registry, such as the zone and the version. */
  readonly labels: Readonly<Record<string, string>>;
  readonly services: readonly Service[];
}

export interface Registry {
  /** Creates or updates the entries of this node, and renews them. It is called at each change, and three times per `ttlMs`. */
  register(registration: Registration): Promise<void>;
  /** Removes the entries of this node. Entries that do not exist are no error. */
  deregister(registration: Registration): Promise<void>;
  /** Returns `host:port` of up to `entriesMax` registered mesh services, and nothing if no node has registered yet. */
  listMesh(): Promise<readonly string[]>;
  /** Closes the connection at once and rejects the call in progress. The entries remain until they expire. */
  close(): void;
}

export interface RegistryOptions {
  readonly url: RegistryUrl;
  readonly clock: Clock;
  /** Time without renewal after which the entries must expire. */
  readonly ttlMs: number;
  /** The ACL token of Consul. */
  readonly token: string | undefined;
  /** The user of etcd, or the digest credentials of ZooKeeper. */
  readonly login: { readonly username: string; readonly password: string } | undefined;
  /** PEM texts, named as in `tls.connect`. They apply if `url.isTls`. */
  readonly tls: {
    readonly ca: string | undefined;
    readonly cert: string | undefined;
    readonly key: string | undefined;
  };
}

/** Creates a client without connecting. Its calls reject with the errors of `codes.ts`, or with those of the socket. */
export type OpenRegistry = (options: RegistryOptions) => Registry;

export const meshService = 'mesh';

/** Limits on what is read from a registry, whose data is untrusted. */
export const entriesMax = 64;
export const responseBytesMax = 2 * 1024 * 1024;
