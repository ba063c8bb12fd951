/** Starts processes with `thread-message-counter.ts`, and reads their counts. */
import { mkdtempSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';

export interface ThreadMessages {
  readonly fromCore: number;
  readonly fromWorkers: number;
  readonly bodyReads: number;
}

/** Returns the sum for these processes since they started. */
export type ReadThreadMessages = (pids: readonly number[]) => Promise<ThreadMessages>;

/** Every Node process that this one starts during `use` counts its thread messages. */
export async function withThreadMessages<T>(use: (read: ReadThreadMessages) => Promise<T>): Promise<T> {
  const directory = mkdtempSync(join(tmpdir(), 'ringpost-threads-'));
  const counter = new URL('./thread-message-counter.ts', import.meta.url);
  counter.searchParams.set('directory', directory);
  const { NODE_OPTIONS: before = '' } = process.env;
  process.env['NODE_OPTIONS'] = `${before} --import=${counter.href}`;
  try {
    return await use(async (pids) => {
      const all = (await Promise.all(pids.map((pid) => json(connect(join(directory, `${pid}`)))))) as ThreadMessages[];
      const sum = (name: keyof ThreadMessages): number => all.reduce((total, each) => total + each[name], 0);
      return { fromCore: sum('fromCore'), fromWorkers: sum('fromWorkers'), bodyReads: sum('bodyReads') };
    });
  } finally {
    process.env['NODE_OPTIONS'] = before;
    rmSync(directory, { recursive: true, force: true });
  }
}
