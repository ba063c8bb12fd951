/** The entry to drafts and sending. The first page does not wait for the rest. */
import { h, type VNode } from 'preact';
import { useLoad } from '../../common/use-load.ts';
import { backOff } from '../data/jmap.ts';
import { watchScheduled } from './scheduled.ts';

let started: Promise<typeof import('./outbox-rows.ts')> | undefined;

async function load(attempt = 0): Promise<typeof import('./outbox-rows.ts')> {
  try {
    return await import('./outbox-rows.ts');
  } catch {
    await backOff(attempt);
    return await load(attempt + 1);
  }
}

function start(): NonNullable<typeof started> {
  return (started ??= load().then(async (rows) => {
    (await import('./keepers.ts')).resumeDrafts();
    watchScheduled();
    return rows;
  }));
}

/** Continues what an earlier page has left. */
export function startDrafts(): void {
  void start();
}

/** Returns true if the server has every draft, and no message waits. */
export async function flushDrafts(): Promise<boolean> {
  return await (await import('./keepers.ts')).saveAll();
}

export function OutboxNotice(): VNode<any> | null {
  const { value } = useLoad(start, []);
  return value === undefined ? null : h<object>(value.OutboxRows, null);
}
