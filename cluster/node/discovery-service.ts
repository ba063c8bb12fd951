/** Starts and stops the registration in a service registry. It loads that code only if `discovery.url` is set. */
import type { NodeProblem } from '../../runtime/node/cluster-port.ts';
import type { Readings } from '../../runtime/observe/metric-table.ts';
import type { NodeDiscovery, NodeDiscoveryOptions } from './node-discovery.ts';

export class DiscoveryService {
  readonly #o: NodeDiscoveryOptions;
  #running: NodeDiscovery | undefined;
  #isStopped = false;

  constructor(options: NodeDiscoveryOptions) {
    this.#o = options;
  }

  /** Call this once the data directory is locked, so that a second process cannot remove the entries of the first. */
  start(): void {
    if (this.#o.config.discovery.url.length === 0) return;
    this.#load().catch((err: unknown) => this.#o.log.error({ err }, 'could not start service discovery'));
  }

  async #load(): Promise<void> {
    const { startDiscovery } = await import('./node-discovery.ts');
    if (!this.#isStopped) this.#running = startDiscovery(this.#o);
  }

  warnings(): readonly NodeProblem[] {
    return this.#running?.warnings() ?? [];
  }

  readings(): Readings {
    return this.#running?.readings() ?? {};
  }

  /** Never rejects. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running?.stop();
  }
}
