/** Keeps the entries of a node in etcd under one lease, through the JSON gateway of API version 3 (etcd 3.4 and later). */
import { registryBadResponse } from './codes.ts';
import { addressInEntry, type Entry, entriesOf, fieldsOf, servicePath } from './entries.ts';
import { JsonClient } from './json-client.ts';
import {
  entriesMax,
  meshService,
  type OpenRegistry,
  type Registration,
  type Registry,
  type RegistryOptions,
} from './registry.ts';

type Fields = Readonly<Record<string, unknown>>;

const encode = (text: string): string => Buffer.from(text).toString('base64');
/** The gateway omits empty lists. */
const listOf = (value: unknown): readonly Fields[] => (Array.isArray(value) ? value.map(fieldsOf) : []);
const deletion = ({ path }: Entry): object => ({ request_delete_range: { key: encode(path) } });

export const openEtcd: OpenRegistry = (options) => new Etcd(options);

class Etcd implements Registry {
  readonly #o: RegistryOptions;
  readonly #client: JsonClient;
  /** A 64-bit number, as text. */
  #lease: string | null = null;
  #hasToken = false;

  constructor(options: RegistryOptions) {
    this.#o = options;
    this.#client = new JsonClient(options);
  }

  /** Writes only what differs, because each write adds a revision to etcd and wakes its watchers. */
  async register(registration: Registration): Promise<void> {
    const lease = await this.#renewLease();
    const entries = entriesOf(this.#o.url.name, registration);
    const reads = entries.map(({ path }) => ({ request_range: { key: encode(path) } }));
    const responses = listOf((await this.#call('kv/txn', { success: reads }))['responses']);
    const writes = entries.flatMap((entry, index) => {
      const [stored] = listOf(fieldsOf(responses[index]?.['response_range'])['kvs']);
      if (entry.value === null) return stored === undefined ? [] : [deletion(entry)];
      const value = encode(entry.value);
      const isCurrent = stored?.['value'] === value && stored['lease'] === lease;
      return isCurrent ? [] : [{ request_put: { key: encode(entry.path), value, lease } }];
    });
    if (writes.length > 0) await this.#call('kv/txn', { success: writes });
  }

  async deregister(registration: Registration): Promise<void> {
    await this.#call('kv/txn', { success: entriesOf(this.#o.url.name, registration).map(deletion) });
  }

  async listMesh(): Promise<readonly string[]> {
    const path = servicePath(this.#o.url.name, meshService);
    // "0" follows "/" in ASCII. A serializable read works while etcd has no leader.
    const range = { key: encode(`${path}/`), range_end: encode(`${path}0`), limit: entriesMax, serializable: true };
    return listOf((await this.#call('kv/range', range))['kvs'])
      .slice(0, entriesMax)
      .flatMap(({ value }) => (typeof value === 'string' ? [Buffer.from(value, 'base64').toString()] : []))
      .flatMap((value) => addressInEntry(value) ?? []);
  }

  close(): void {
    this.#client.close();
  }

  async #renewLease(): Promise<string> {
    if (this.#lease !== null) {
      const { result } = await this.#call('lease/keepalive', { ID: this.#lease });
      // An expired lease has no TTL.
      if (Number(fieldsOf(result)['TTL']) > 0) return this.#lease;
    }
    const { ID: lease } = await this.#call('lease/grant', { TTL: Math.ceil(this.#o.ttlMs / 1000) });
    if (typeof lease !== 'string') throw registryBadResponse(this.#client.url, 'it contains no lease');
    this.#lease = lease;
    return lease;
  }

  async #call(method: string, body: object): Promise<Fields> {
    const send = () => this.#client.send('POST', `/v3/${method}`, body);
    if (!this.#hasToken) await this.#logIn();
    let response = await send();
    // Tokens expire, and a change of any user or role invalidates them.
    if (this.#hasToken && (response.status === 401 || response.status === 400)) {
      await this.#logIn();
      response = await send();
    }
    // etcd reports a missing user as an invalid argument.
    if (response.status === 400 && response.text.startsWith('{')) throw this.#client.errorOf(response, true);
    const fields = fieldsOf(this.#client.resultOf(response));
    if ('header' in fields || 'result' in fields) return fields;
    throw registryBadResponse(this.#client.url, `it is not a result of ${method}`);
  }

  async #logIn(): Promise<void> {
    const { login } = this.#o;
    if (login === undefined) return;
    this.#client.authenticateWith({});
    const credentials = { name: login.username, password: login.password };
    const response = await this.#client.send('POST', '/v3/auth/authenticate', credentials);
    // etcd reports a wrong password as an invalid argument.
    if (response.status === 400 && response.text.startsWith('{')) throw this.#client.errorOf(response, true);
    const { token } = fieldsOf(this.#client.resultOf(response));
    if (typeof token !== 'string' || token === '') throw registryBadResponse(this.#client.url, 'it contains no token');
    this.#client.authenticateWith({ authorization: token });
    this.#hasToken = true;
  }
}
