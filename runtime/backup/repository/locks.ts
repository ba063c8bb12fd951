/**
 * Locks at a target. A backup or a prune is exclusive; readers share the target with each other and with a backup.
 *
 * A process writes its lock and then lists the others, so of two that conflict at least one sees the other. A lock is written once
 * and its heartbeat is a separate object, so a paused process cannot bring back a lock that was taken over.
 */
import { type OperationError, tryLater } from '../../base/errors.ts';
import { listFolder, newObjectId, objectName } from './layout.ts';
import type { ProcessIdentity } from './local-processes.ts';
import { cancelBackup } from './manifest.ts';
import { encodeJson, getJson, missing, putJson, type Target, tryWrite } from './target.ts';

const heartbeatEveryMs = 15_000;
export const lockStaleAfterMs = 120_000;

type Purpose = 'backup' | 'prune' | 'read';

interface Holder {
  /** For a backup, its ID. */
  readonly id: string;
  readonly purpose: Purpose;
  readonly process: ProcessIdentity;
}

interface FoundLock {
  readonly name: string;
  /** Null if the object is damaged. */
  readonly holder: Holder | null;
  readonly isStale: boolean;
}

const exclusivePrefix = objectName('locks', 'exclusive-');
const heartbeatPrefix = objectName('locks', 'heartbeat-');

export class Lock {
  /** The ID of an interrupted backup whose lock was taken over. */
  replaces: string | null = null;
  readonly #target: Target;
  readonly #holder: Holder;
  #name: string | null = null;
  #isReleased = false;
  #cancelHeartbeat = (): void => {};
  #heartbeat: Promise<unknown> = Promise.resolve();

  private constructor(target: Target, purpose: Purpose, id: string) {
    this.#target = target;
    this.#holder = { id, purpose, process: target.processes.self };
  }

  /** A reader proceeds without a lock object if the target does not accept one. */
  static async acquire(target: Target, purpose: Purpose, id = newObjectId(target.random)): Promise<Lock> {
    const lock = new Lock(target, purpose, id);
    try {
      await (purpose === 'read' ? lock.#acquireShared() : lock.#acquireExclusive());
    } catch (error) {
      await lock.release();
      throw error;
    }
    if (lock.#name !== null) lock.#scheduleHeartbeat();
    return lock;
  }

  async assertHeld(): Promise<void> {
    if (!(await this.#isHeld())) throw lockLost(this.#target);
  }

  /** A lock that cannot be deleted becomes stale, so a failure of the target is not reported. */
  async release(): Promise<void> {
    if (this.#isReleased) return;
    this.#isReleased = true;
    this.#cancelHeartbeat();
    await this.#heartbeat;
    const { store } = this.#target;
    await tryWrite(async () => {
      if (await this.#isHeld()) await store.delete(this.#name!);
      await store.delete(heartbeatPrefix + this.#holder.id);
    });
  }

  async #acquireShared(): Promise<void> {
    const name = objectName('locks', `shared-${this.#holder.id}`);
    if (await tryWrite(() => putJson(this.#target, name, this.#holder))) this.#name = name;
    refuseConflict(this.#target, 'read', (await findLocks(this.#target, name)).locks);
  }

  async #acquireExclusive(): Promise<void> {
    const target = this.#target;
    const { id, purpose } = this.#holder;
    await this.#writeHeartbeat();
    const before = await findLocks(target, heartbeatPrefix + id);
    refuseConflict(target, purpose, before.locks);

    // Processes that start together choose the same number, so exactly one of them proceeds.
    const numbers = before.locks.map(({ name }) =>
      isExclusive(name) ? Number(name.slice(exclusivePrefix.length)) : 0,
    );
    const name = exclusivePrefix + (Math.max(0, ...numbers) + 1);
    this.#name = name;
    const isCreated = await target.store.putIfAbsent(name, await encodeJson(target, name, this.#holder));
    if (!isCreated && !(await this.#isHeld())) throw locked(target, (await getJson<Holder>(target, name)).value);

    const { locks, staleHeartbeats } = await findLocks(target, name);
    refuseConflict(target, purpose, locks);
    for (const lock of locks) if (lock.isStale) await this.#takeOver(lock);
    for (const heartbeat of staleHeartbeats) await target.store.delete(heartbeat);
  }

  async #takeOver({ name, holder }: FoundLock): Promise<void> {
    if (holder?.purpose === 'backup') {
      await cancelBackup(this.#target, holder.id);
      this.replaces = holder.id;
    }
    await this.#target.store.delete(name);
    if (holder !== null) await this.#target.store.delete(heartbeatPrefix + holder.id);
  }

  async #isHeld(): Promise<boolean> {
    return this.#name !== null && (await getJson<Holder>(this.#target, this.#name)).value?.id === this.#holder.id;
  }

  #writeHeartbeat(): Promise<void> {
    return putJson(this.#target, heartbeatPrefix + this.#holder.id, { atMs: this.#target.clock.nowMs() });
  }

  #scheduleHeartbeat(): void {
    this.#cancelHeartbeat = this.#target.clock.after(heartbeatEveryMs, () => {
      // A missed heartbeat is harmless unless the lock is taken over, which `assertHeld` detects.
      this.#heartbeat = this.#heartbeat.then(() => this.#writeHeartbeat()).catch(() => {});
      this.#scheduleHeartbeat();
    });
  }
}

export const isExclusive = (lockName: string): boolean => lockName.startsWith(exclusivePrefix);

/** Refuses if a prune could not take its lock now. It writes nothing. */
export async function refuseIfInUse(target: Target): Promise<void> {
  refuseConflict(target, 'prune', (await findLocks(target, null)).locks);
}

/** @param own an object just written. Its time is the present by the clock of the store, which may differ from the local one. */
async function findLocks(
  target: Target,
  own: string | null,
): Promise<{ locks: FoundLock[]; staleHeartbeats: string[] }> {
  const objects = [...(await listFolder(target.store, 'locks')).values()];
  const times = new Map(objects.map(({ name, modifiedMs }) => [name, modifiedMs]));
  const nowMs = times.get(own ?? '') ?? target.clock.nowMs();
  function isOld(name: string): boolean {
    const atMs = times.get(name) ?? -Infinity;
    // A running holder soon rewrites a heartbeat that was dated while the clock was ahead.
    return atMs < nowMs - lockStaleAfterMs || atMs > Math.max(nowMs, target.clock.nowMs()) + lockStaleAfterMs;
  }
  const locks: FoundLock[] = [];
  for (const { name } of objects) {
    if (name === own || name.startsWith(heartbeatPrefix)) continue;
    const loaded = await getJson<Holder>(target, name);
    if ('problem' in loaded && loaded.problem === missing) continue;
    const holder = loaded.value;
    const isSilent = isOld(name) && (holder === null || isOld(heartbeatPrefix + holder.id));
    locks.push({ name, holder, isStale: isSilent || (holder !== null && target.processes.isGone(holder.process)) });
  }
  return {
    locks,
    staleHeartbeats: [...times.keys()].filter((name) => name.startsWith(heartbeatPrefix) && isOld(name)),
  };
}

function refuseConflict(target: Target, purpose: Purpose, locks: readonly FoundLock[]): void {
  for (const { name, holder, isStale } of locks) {
    if (isStale) continue;
    const other = holder?.purpose ?? (isExclusive(name) ? 'backup' : 'read');
    if (purpose === 'prune' || other === 'prune' || (purpose === 'backup' && other === 'backup')) {
      throw locked(target, holder);
    }
  }
}

const activities: Readonly<Record<Purpose, string>> = {
  backup: 'a backup',
  prune: 'a prune',
  read: 'a restore or a verification',
};

function locked({ store }: Target, holder: Holder | null): OperationError {
  const user =
    holder === null
      ? 'another process'
      : `${activities[holder.purpose]} (process ${holder.process.pid} on ${holder.process.host})`;
  return tryLater('backupLocked', {
    problem: `${store.location} is in use by ${user}.`,
    fix: `run the command again when it has finished. The lock of a killed process expires after ${lockStaleAfterMs / 60_000} minutes.`,
  });
}

export function lockLost({ store }: Target): OperationError {
  return tryLater('backupLockLost', {
    problem: `Another process took over the lock of ${store.location} while this one was paused or disconnected.`,
    fix: 'run the command again. Existing backups are not affected.',
  });
}
