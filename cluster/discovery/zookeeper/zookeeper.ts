/** Keeps the entries of a node in ZooKeeper as ephemeral znodes, which the server deletes when their session expires. */
import { OperationError } from '../../../runtime/base/errors.ts';
import { addressInEntry, entriesOf, servicePath } from '../entries.ts';
import {
  entriesMax,
  meshService,
  type OpenRegistry,
  type Registration,
  type Registry,
  type RegistryOptions,
} from '../registry.ts';
import { Session } from './session.ts';
import { Znodes } from './znodes.ts';

export const openZooKeeper: OpenRegistry = (options) => new ZooKeeper(options);

/** Other programs can create znodes of any name. Such a name must reach neither a request nor the log. */
const nodeNamePattern = /^\w[\w.-]{0,199}$/;

class ZooKeeper implements Registry {
  readonly #o: RegistryOptions;
  #session: Session | null = null;
  #hasEntries = false;

  constructor(options: RegistryOptions) {
    this.#o = options;
  }

  /** Writes only what differs, because each write goes to the disks of a quorum and wakes the watchers. */
  async register(registration: Registration): Promise<void> {
    const { session, znodes } = await this.#open();
    this.#hasEntries = true;
    const updates = entriesOf(this.#o.url.name, registration).map(async ({ path, value }) => {
      const stored = await znodes.read(path);
      if (value === null) {
        if (stored !== null) await znodes.delete(path);
      } else if (stored === null) await znodes.create(path, value);
      // The entry of an earlier session would disappear when that session expires.
      else if (stored.owner !== session.id || stored.data !== value) await znodes.replace(path, value);
    });
    await Promise.all(updates);
  }

  async deregister(registration: Registration): Promise<void> {
    const { znodes } = await this.#open();
    await Promise.all(entriesOf(this.#o.url.name, registration).map(({ path }) => znodes.delete(path)));
    this.#hasEntries = false;
    await this.#endSession();
  }

  async listMesh(): Promise<readonly string[]> {
    const { znodes } = await this.#open();
    const path = servicePath(this.#o.url.name, meshService);
    const names = (await znodes.children(path, entriesMax)).filter((name) => nodeNamePattern.test(name));
    const results = await Promise.allSettled(
      names.map(async (name) => addressInEntry((await znodes.read(`${path}/${name}`))?.data ?? '')),
    );
    const addresses = results.flatMap((result) => (result.status === 'fulfilled' ? (result.value ?? []) : []));
    for (const result of results) {
      if (result.status === 'fulfilled') continue;
      // One protected entry must not hide the others.
      const isDenied = result.reason instanceof OperationError && result.reason.code === 'registryDenied';
      if (!isDenied || addresses.length === 0) throw result.reason;
    }
    if (!this.#hasEntries) await this.#endSession();
    return addresses;
  }

  close(): void {
    this.#session?.close();
  }

  async #open(): Promise<{ readonly session: Session; readonly znodes: Znodes }> {
    const isNew = this.#session === null;
    const session = (this.#session ??= new Session(this.#o));
    if (isNew) await session.open();
    return { session, znodes: new Znodes(session, this.#o.login !== undefined) };
  }

  /** Without this, each lookup would leave a session on the server until it expires. */
  async #endSession(): Promise<void> {
    await this.#session?.end();
    this.#session = null;
  }
}
