/**
 * `standby.json`: the recovery points of a standby, so that it still knows them if it restarts after the main region is lost.
 *
 * The file is only a record. If it is missing or unreadable, the recovery point is unknown until the next probe rounds.
 */
import { join } from 'node:path';
import { type ShardId, shardId } from '../../runtime/base/ids.ts';
import { readIfThere, replaceFile } from '../identity/identity-files.ts';
import type { RecoveryPoint } from './recovery-points.ts';

export interface SavedPoints {
  /** Log indexes of different generations cannot be compared. */
  readonly generation: number;
  readonly points: readonly (readonly [ShardId, RecoveryPoint])[];
}

export interface PointsFile {
  /** Resolves to null if there is no usable file. */
  read(): Promise<SavedPoints | null>;
  write(saved: SavedPoints): Promise<void>;
}

const fileName = 'standby.json';

export const pointsFile = (directory: string): PointsFile => ({
  read: async () => parseSavedPoints((await readIfThere(join(directory, fileName))) ?? ''),
  write({ generation, points }) {
    const rows = points.map(([shard, { index, atMs }]) => [shard, index, atMs]);
    return replaceFile(directory, fileName, `${JSON.stringify({ generation, points: rows })}\n`, 0o600);
  },
});

const isRow = (row: unknown): row is readonly [number, number, number] =>
  Array.isArray(row) && row.length === 3 && row.every((value) => Number.isSafeInteger(value) && value >= 0);

function parseSavedPoints(text: string): SavedPoints | null {
  try {
    const { generation, points } = (JSON.parse(text) ?? {}) as Record<string, unknown>;
    if (typeof generation !== 'number' || !Array.isArray(points) || !points.every(isRow)) return null;
    return { generation, points: points.map(([shard, index, atMs]) => [shardId(shard), { index, atMs }]) };
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    throw error;
  }
}
