/** A node's view of the cluster's keys for objects. A key never changes, so it is read once and kept. */
import type { Actors } from '../../../runtime/actor/actor.ts';
import { OperationError } from '../../../runtime/base/errors.ts';
import { randomText } from '../../../runtime/base/ids.ts';
import type { Random } from '../../../runtime/base/random.ts';
import { keyMissing } from '../../../runtime/objects/tier/codes.ts';
import type { ClusterKeys, ObjectKey } from '../../../runtime/objects/tier/objects.ts';
import { keyHolders } from './protocol.ts';

const options = { principal: { kind: 'node', id: 'objects' }, timeoutMs: 3_000 } as const;

export class KeyRing implements ClusterKeys {
  readonly #actors: Actors;
  readonly #random: Random;
  readonly #known = new Map<string, ObjectKey>();
  /** By generation and URL: the keys that all holders are known to have. */
  readonly #usable = new Map<string, ObjectKey>();

  constructor(actors: Actors, random: Random) {
    this.#actors = actors;
    this.#random = random;
  }

  async byId(id: string): Promise<ObjectKey> {
    const known = this.#known.get(id);
    if (known !== undefined) return known;
    // Any holder will do, so mail stays readable while some shards have no leader.
    const attempts = keyHolders.map(async (holder) => {
      await this.#read(holder);
      const key = this.#known.get(id);
      if (key === undefined) throw keyMissing(id);
      return key;
    });
    return await Promise.any(attempts).catch(({ errors }: AggregateError) => {
      throw (errors as Error[]).find((error) => !(error instanceof OperationError)) ?? keyMissing(id);
    });
  }

  /** Nodes that do this at the same time may each create a key. All of these are stored, so that does no harm. */
  async current(url: string, generation: number): Promise<ObjectKey> {
    const usable = this.#usable.get(`${generation} ${url}`);
    if (usable !== undefined) return usable;
    const held = await Promise.all(keyHolders.map((holder) => this.#read(holder)));
    const key =
      [...this.#known.values()].find((each) => each.url === url && each.generation === generation) ??
      this.#create(url, generation);
    // This also repairs a holder that lost its keys in a quorum recovery.
    const additions = keyHolders.map(async (holder, index) => {
      const keys = [...this.#known.values()].filter(({ id }) => !held[index]?.some((each) => each.id === id));
      if (keys.length > 0) await this.#actors.ask(holder, { kind: 'add', keys }, options);
    });
    await Promise.all(additions);
    this.#usable.set(`${generation} ${url}`, key);
    return key;
  }

  async all(): Promise<readonly ObjectKey[]> {
    await Promise.all(keyHolders.map((holder) => this.#read(holder)));
    return [...this.#known.values()];
  }

  #create(url: string, generation: number): ObjectKey {
    const secret = Buffer.from(this.#random.bytes(32)).toString('base64url');
    const key = { id: randomText(this.#random, 12), secret, url, generation };
    this.#known.set(key.id, key);
    return key;
  }

  async #read(holder: (typeof keyHolders)[number]): Promise<readonly ObjectKey[]> {
    const keys = await this.#actors.query(holder, { kind: 'keys' }, options);
    for (const key of keys) this.#known.set(key.id, key);
    return keys;
  }
}
