/**
 * Deletes the rows and body references of a shard in small steps, for a snapshot that replaces them or a replica that was removed.
 *
 * Requires: all earlier rows of the shard have left the pending batch, where they would not be found.
 */
import type { ShardId } from '../../../runtime/base/ids.ts';
import type { BodyTracker } from '../../../runtime/store/bodies.ts';
import type { Checkpoints } from '../log/checkpoints.ts';
import type { PendingBatch } from '../log/pending-batch.ts';
import { loadPart, type PartSource, partsPerBatch, readKnown, referenceOf } from './snapshot-parts.ts';

export interface StateEraserOptions extends PartSource {
  readonly bodies: BodyTracker;
  readonly gathering: PendingBatch;
  readonly checkpoints: Pick<Checkpoints, 'whenCaughtUp'>;
}

interface Erasure {
  readonly shard: ShardId;
  /** Checked before each step. Nothing more is deleted once it is false. */
  readonly isWanted: () => boolean;
  /** Called before a body reference is removed. */
  readonly releasing?: () => void;
  /** Called when the last deletes are in the pending batch, or when `isWanted` has returned false. */
  readonly ended: () => void;
}

export function eraseState(options: StateEraserOptions, { shard, isWanted, releasing, ended }: Erasure): void {
  const { bodies, gathering, checkpoints, scheduler } = options;
  const step = (cursor: string | null, parts: number, lastRows = 0): void =>
    loadPart(options, readKnown, { shard, cursor, lastRows }, ({ rows, next, isLast }) => {
      if (!isWanted()) return ended();
      for (const { key } of rows) {
        const reference = referenceOf(key);
        if (reference === null) gathering.row({ key, value: null });
        else {
          releasing?.();
          gathering.add(bodies.release(reference.hash, reference.owner));
        }
      }
      scheduler.spend(rows.length);

      if (isLast) ended();
      else if (parts < partsPerBatch) checkpoints.whenCaughtUp(() => step(next, parts + 1, rows.length));
      else gathering.whenDurable(() => step(next, 1, rows.length));
    });
  step(null, 1);
}
