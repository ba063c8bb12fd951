/** The part that the mix `backup` adds to an ordinary run: a client that makes backups, and their check after the run. */
import { shardId } from '../../../runtime/base/ids.ts';
import { decodeRow } from '../../../runtime/codec/row.ts';
import { keyParts, keyspace, type RowKey } from '../../../runtime/store/keys.ts';
import { runPhase } from '../phase.ts';
import type { SimWorld } from '../world/sim-world.ts';
import { BackupClient, type SimBackup } from './backup-client.ts';
import { cutStateKey, MarkLedger } from './mark-ledger.ts';
import { whatIsWrongAfterRestore } from './restored-node.ts';

const cleanUpMsMax = 30_000;

export class BackupRun {
  readonly client: BackupClient;
  readonly #world: SimWorld;
  readonly #marks = new MarkLedger();

  constructor(world: SimWorld) {
    this.#world = world;
    this.client = new BackupClient(world);
    world.appended = (node, shard, appended) => this.#marks.appended(node, shard, appended);
  }

  async check(): Promise<void> {
    const world = this.#world;
    await runPhase(world, 'cleaning up after backups', this.#untilClean(), cleanUpMsMax, () => this.#leftover());
    for (const backup of this.client.backups) {
      if (world.oracle.broken !== null) return;
      const wrong =
        (await whatIsWrongAfterRestore(world, backup)) ?? this.#wrongChannel(backup) ?? this.#marks.whatDiffers(backup);
      if (wrong !== null) world.oracle.fail(`backup ${backup.cutId}: ${wrong}`);
    }
  }

  async #untilClean(): Promise<void> {
    while (this.#leftover() !== null) await this.#world.timeline.sleep(500);
  }

  /** Describes a before-image or a body reference of a cut that a leader still has. */
  #leftover(): string | null {
    for (const { id, node } of this.#world.machines) {
      for (const { key } of node?.store.range({ start: 'r' as RowKey, end: 't' as RowKey, limit: 1_000_000 }) ?? []) {
        const parts = keyParts(key);
        const [shard, kind] = parts.slice(parts[0] === keyspace.state ? 1 : 2);
        if (kind !== 'cut' || key === cutStateKey(shard as number)) continue;
        if (node!.log.serves(shardId(shard as number))) return `${id} still has the row ${parts.join(' ')}`;
      }
    }
    return null;
  }

  /** Each notice that was sent must be applied at its target or be in its source's outbox, and no other may be applied. */
  #wrongChannel({ shards }: SimBackup): string | null {
    const rows = new Map(shards.flatMap((shard) => shard.rows).map(({ key, value }) => [keyParts(key).join(), value]));
    const counter = (name: string): number => (rows.has(name) ? (decodeRow(rows.get(name)!).value as number) : 0);
    for (const source of shards.keys()) {
      for (const target of shards.keys()) {
        const sent = counter(`${keyspace.outboxHead},${source},${target}`);
        const applied = counter(`${keyspace.inbox},${target},${source}`);
        const channel = `from shard ${source} to shard ${target}`;
        if (applied > sent) return `notice ${applied} ${channel} is applied and was never sent`;
        for (let seq = applied + 1; seq <= sent; seq++) {
          if (!rows.has(`${keyspace.outbox},${source},${target},${seq}`)) return `notice ${seq} ${channel} is lost`;
          this.#world.count('notices in flight at a cut');
        }
      }
    }
    return null;
  }
}
