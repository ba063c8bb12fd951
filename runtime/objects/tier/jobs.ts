/**
 * `objects verify` and `objects recall` for one shard, in steps. The command holds the cursor, so it can continue at a new leader.
 *
 * A step may outlast the time limit of a call. The call then returns null, and the same request later joins the running step.
 */
import { minuteMs } from '../../base/durations.ts';
import { waitAtMost } from '../../base/waiting.ts';
import type { ObjectFailure, ObjectStep, ObjectStepRequest } from '../../node/objects-port.ts';
import type { LocatedBody } from '../../tiering/protocol.ts';
import { stillMoving } from './codes.ts';
import { isDamage } from './objects.ts';
import { inParallel, tieredBodyOf, type TierParts } from './parts.ts';
import type { Owner } from '../../store/scrub/damage.ts';

const stepBytesMax = 32 * 2 ** 20;
const stepObjectsMax = 50;
const waitMsMax = 3_000;

/** Returns the references to a body in a shard, or only those of one actor. */
export type OwnersOf = (hash: string, shard: number, actor: ObjectStepRequest['actor']) => readonly Owner[];

export class ObjectJobs {
  readonly #p: TierParts;
  readonly #ownersOf: OwnersOf;
  readonly #steps = new Map<string, { readonly result: Promise<ObjectStep>; askedMs: number }>();

  constructor(parts: TierParts, ownersOf: OwnersOf = () => []) {
    this.#p = parts;
    this.#ownersOf = ownersOf;
  }

  async step(request: ObjectStepRequest): Promise<ObjectStep | null> {
    const { clock } = this.#p;
    const askedMs = clock.monotonicMs();
    // These belong to commands that were interrupted.
    for (const [id, step] of this.#steps) if (step.askedMs < askedMs - minuteMs) this.#steps.delete(id);
    const id = JSON.stringify([request.run, request.job, request.shard, request.after, request.actor]);
    const result = this.#steps.get(id)?.result ?? this.#run(request);
    this.#steps.set(id, { result, askedMs });
    let outcome: ObjectStep | null | undefined;
    try {
      outcome = await waitAtMost(clock, waitMsMax, result);
      return outcome;
    } finally {
      if (outcome !== null) this.#steps.delete(id);
    }
  }

  async #run({ job, shard, after, actor }: ObjectStepRequest): Promise<ObjectStep> {
    const { calls, objects, isLocated, policy } = this.#p;
    if (job === 'recall') {
      if (policy()?.url !== '') throw stillMoving();
      // From here on the shard accepts no upload, so none can appear behind the cursor.
      await calls.configure(shard, null);
    }
    const all = await calls.locations(shard, after);
    const wanted = all.filter(({ hash }) => actor === undefined || this.#ownersOf(hash, shard, actor).length > 0);
    const page = firstOf(wanted);
    const failures: ObjectFailure[] = [];
    const done = { objects: 0, bytes: 0 };
    await inParallel(page.map(tieredBodyOf), 4, async (body) => {
      try {
        const bytes = await objects.download(body);
        if (job === 'recall') await calls.recall(shard, body.hash, bytes);
        done.objects++;
        done.bytes += body.sizeBytes;
      } catch (error) {
        if (!isDamage(error)) throw error;
        // Its last message may have been deleted since the page was read.
        if (!isLocated(body)) return;
        const { name, hash, sizeBytes } = body;
        failures.push({ shard, name, hash, sizeBytes, code: error.code, owners: this.#ownersOf(hash, shard, actor) });
      }
    });
    return { ...done, failures, next: (page.length < wanted.length ? page : all).at(-1)?.hash ?? null };
  }
}

function firstOf(page: readonly LocatedBody[]): LocatedBody[] {
  const first: LocatedBody[] = [];
  let bytes = 0;
  for (const body of page) {
    if (bytes >= stepBytesMax || first.length >= stepObjectsMax) break;
    first.push(body);
    bytes += body.location.sizeBytes;
  }
  return first;
}
