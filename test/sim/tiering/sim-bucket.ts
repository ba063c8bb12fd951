/** An object store on the virtual clock, with faults. A request that has left a node arrives even if the node dies. */
import { tryLater } from '../../../runtime/base/errors.ts';
import { storeThrottling } from '../../../runtime/objects/tier/codes.ts';
import type { ObjectStore } from '../../../runtime/objects/object-store.ts';
import type { Dice } from '../../../library/simulator/random.ts';
import type { SimWorld } from '../world/sim-world.ts';
import { nature, type Owner } from '../../../library/simulator/timeline.ts';

export const bucketUrl = 's3://bucket/mail';

const bucketFaults = ['down', 'slow', 'throttling', 'wrong bytes', 'lost reply', 'late upload'] as const;
type BucketFault = (typeof bucketFaults)[number];
export type Request = 'put' | 'get' | 'list' | 'delete';

/** The requests that a fault affects. Default: all. */
const affected: Partial<Record<BucketFault, readonly Request[]>> = {
  'wrong bytes': ['put', 'get'],
  'late upload': ['put'],
};

const timedOut = () => tryLater('s3Unreachable', 'The request timed out.');

export class SimBucket {
  readonly objects = new Map<string, { readonly bytes: Uint8Array; readonly modifiedMs: number }>();
  /** Requests that have not arrived yet. */
  inFlight = 0;
  readonly #world: SimWorld;
  readonly #dice: Dice;
  readonly #nowMs: () => number;
  #fault: BucketFault | null = null;

  constructor(world: SimWorld, nowMs: () => number) {
    this.#world = world;
    this.#dice = world.dice.split('bucket');
    this.#nowMs = nowMs;
  }

  /** Alternates between health and faults until the run is healed. */
  async misbehave(): Promise<void> {
    const world = this.#world;
    const dice = this.#dice.split('faults');
    for (;;) {
      await world.timeline.sleep(dice.spread(300, 4_000));
      if (world.isClosing) return;
      const forMs = dice.spread(200, 1_500);
      this.#fault = dice.pick(bucketFaults);
      world.note(`the object store has the fault "${this.#fault}" for ${Math.round(forMs)} ms`);
      await world.timeline.sleep(forMs);
      this.#fault = null;
    }
  }

  /** @param sending called before each request leaves the node */
  clientOf(
    life: Owner & { readonly isOver?: boolean },
    sending: (request: Request, name: string) => void,
  ): ObjectStore {
    const send = <T>(request: Request, name: string, act: (isCorrupting: boolean) => T): Promise<T> => {
      if (life.isOver) return new Promise(() => undefined);
      sending(request, name);
      return this.#send(life, request, act);
    };
    const { objects } = this;
    return {
      location: bucketUrl,
      put: (name, bytes) =>
        send('put', name, (isCorrupting) => {
          objects.set(name, { bytes: this.#copy(bytes, isCorrupting), modifiedMs: this.#nowMs() });
        }),
      putIfAbsent: () => Promise.reject(new Error('tiering never reuses a name')),
      get: (name, range) =>
        send('get', name, (isCorrupting) => {
          const bytes = objects.get(name)?.bytes.subarray(range?.offset, range && range.offset + range.length);
          return bytes === undefined ? null : this.#copy(bytes, isCorrupting);
        }),
      async *list(prefix) {
        yield* await send('list', prefix, () =>
          [...objects]
            .filter(([name]) => name.startsWith(prefix))
            .map(([name, { bytes, modifiedMs }]) => ({ name, sizeBytes: bytes.length, modifiedMs })),
        );
      },
      delete: (name) => send('delete', name, () => void objects.delete(name)),
    };
  }

  #send<T>(life: Owner, request: Request, act: (isCorrupting: boolean) => T): Promise<T> {
    const { timeline } = this.#world;
    const dice = this.#dice;
    const fault = this.#faultOf(request);
    const oneWayMs = fault === 'slow' ? dice.spread(200, 3_000) : dice.spread(1, 30);
    return new Promise((resolve, reject) => {
      if (fault === 'down' || fault === 'throttling' || fault === 'late upload') {
        timeline.after(oneWayMs, life, () => reject(fault === 'throttling' ? storeThrottling(bucketUrl) : timedOut()));
        if (fault !== 'late upload') return;
      }
      this.inFlight++;
      timeline.after(fault === 'late upload' ? dice.spread(200, 6_000) : oneWayMs, nature, () => {
        this.inFlight--;
        const result = act(fault === 'wrong bytes');
        timeline.after(oneWayMs, life, () => (fault === 'lost reply' ? reject(timedOut()) : resolve(result)));
      });
    });
  }

  #faultOf(request: Request): BucketFault | null {
    const fault = this.#fault;
    if (fault === null || affected[fault]?.includes(request) === false) return null;
    if (fault !== 'down' && this.#dice.chance(0.4)) return null;
    this.#world.count(`store: ${fault}`);
    return fault;
  }

  #copy(bytes: Uint8Array, isCorrupting: boolean): Uint8Array {
    const copy = new Uint8Array(bytes);
    if (isCorrupting) copy[this.#dice.whole(0, copy.length - 1)]! ^= 1;
    return copy;
  }
}
