/** Registers each service with a Consul agent as `NAME-SERVICE`, with a TTL check that carries its health. */
import { registryBadResponse } from './codes.ts';
import { fieldsOf, validAddress } from './entries.ts';
import { JsonClient } from './json-client.ts';
import {
  entriesMax,
  meshService,
  type OpenRegistry,
  type Registration,
  type Registry,
  type RegistryOptions,
  type Service,
} from './registry.ts';

/** The shortest time that Consul allows. Until then a failed node is listed as critical. */
const removeCriticalAfter = '1m';

export const openConsul: OpenRegistry = (options) => new Consul(options);

class Consul implements Registry {
  readonly #o: RegistryOptions;
  readonly #client: JsonClient;
  /** The definitions that this client has sent, as JSON by service id. */
  readonly #sent = new Map<string, string>();

  constructor(options: RegistryOptions) {
    this.#o = options;
    this.#client = new JsonClient(options);
    if (options.token !== undefined) this.#client.authenticateWith({ 'x-consul-token': options.token });
  }

  async register(registration: Registration): Promise<void> {
    for (const service of registration.services) await this.#renew(registration, service);
  }

  async #renew({ node, labels }: Registration, { name, host, port, problem }: Service): Promise<void> {
    const id = this.#idOf(name, node);
    const definition = { ID: id, Name: this.#nameOf(name), Address: host, Port: port, Meta: { ...labels, node } };
    const health = { Status: problem === null ? 'passing' : 'critical', Output: problem ?? 'ready' };
    const report = () => this.#client.send('PUT', `/v1/agent/check/update/service:${id}`, health);
    // The report fails if the agent has lost the service. Its status for that differs between versions.
    if (this.#sent.get(id) === JSON.stringify(definition) && (await report()).status === 200) return;
    const check = {
      Name: `Ringpost ${name}`,
      TTL: `${this.#o.ttlMs}ms`,
      Status: health.Status,
      DeregisterCriticalServiceAfter: removeCriticalAfter,
    };
    const registered = await this.#client.send('PUT', '/v1/agent/service/register', { ...definition, Check: check });
    this.#client.resultOf(registered);
    this.#client.resultOf(await report());
    this.#sent.set(id, JSON.stringify(definition));
  }

  async deregister({ node, services }: Registration): Promise<void> {
    for (const { name } of services) {
      const id = this.#idOf(name, node);
      this.#sent.delete(id);
      const removed = await this.#client.send('PUT', `/v1/agent/service/deregister/${id}`);
      if (removed.status === 200) continue;
      // Older agents answer with status 500 for an unknown service.
      if ((await this.#client.send('GET', `/v1/agent/service/${id}`)).status !== 404) this.#client.resultOf(removed);
    }
  }

  async listMesh(): Promise<readonly string[]> {
    // A stale read works while Consul has no leader.
    const path = `/v1/health/service/${this.#nameOf(meshService)}?passing&stale`;
    const entries = this.#client.resultOf(await this.#client.send('GET', path));
    if (!Array.isArray(entries)) throw registryBadResponse(this.#client.url, 'it is not a list of services');
    return entries.slice(0, entriesMax).flatMap((entry) => {
      const { Service: service, Node: agent } = fieldsOf(entry);
      const { Address: host, Port: port } = fieldsOf(service);
      // A service that another tool registered without an address has that of its agent.
      return validAddress(host === '' ? fieldsOf(agent)['Address'] : host, port) ?? [];
    });
  }

  close(): void {
    this.#client.close();
  }

  #nameOf(service: string): string {
    return `${this.#o.url.name}-${service}`;
  }

  #idOf(service: string, node: string): string {
    return `${this.#nameOf(service)}-${node}`;
  }
}
