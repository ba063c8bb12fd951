/** Restores a backup onto the disk of a new simulated node, starts the node, and checks what its clients see. */
import type { BackupReader } from '../../../runtime/backup/repository/protocol.ts';
import { restoreMailStore } from '../../../app/restore-store.ts';
import { MemoryStore } from '../../../runtime/store/memory-store.ts';
import { Edge } from '../clients/edge.ts';
import { readMailbox } from '../clients/imap-client.ts';
import { probes } from '../clients/probe-actor.ts';
import { asOperator, mailboxIdOf } from '../clients/setup.ts';
import { checkBodies } from '../final-check.ts';
import { whatIsUnsettled } from '../oracle/replica-check.ts';
import { runPhase } from '../phase.ts';
import { drawPlan } from '../plan.ts';
import { SimWorld } from '../world/sim-world.ts';
import type { SimBackup } from './backup-client.ts';

const checkMsMax = 60_000;

/** Returns the first thing that is wrong, or null. */
export async function whatIsWrongAfterRestore(origin: SimWorld, backup: SimBackup): Promise<string | null> {
  const { seed, shardCount, mix } = origin.plan;
  const single = drawPlan(seed, { nodes: 1, profile: 'quiet' });
  const machines = single.machines.map((machine) => ({ ...machine, skewMs: origin.nowMs }));
  const world = new SimWorld({ ...single, machines, shardCount, mix, faults: [] }, null);
  const machine = world.machines[0]!;
  const edge = new Edge(world, 'restored');
  const store = new MemoryStore({ disk: machine.disk.rows });
  const nowMs = edge.clock.nowMs() + machine.hardware.skewMs;
  const { lost } = await restoreMailStore({ reader: readerOf(backup), store, nowMs });
  await store.close();
  world.start(machine);
  await runPhase(world, 'the restored node', check(world, origin, edge, backup), checkMsMax, () => null);
  return world.oracle.broken ?? (lost.length === 0 ? null : `the restore reports a loss: ${lost[0]!.text}`);
}

async function check(world: SimWorld, origin: SimWorld, edge: Edge, { expected }: SimBackup): Promise<void> {
  const { oracle, plan, machines, timeline } = world;
  // The notices that were in flight at the cut are delivered first.
  while (whatIsUnsettled(world) !== null || machines[0]!.node?.isQuiet !== true) await timeline.sleep(100);
  for (let i = 0; i < plan.mix.mailboxes; i++) {
    const { folders, messages } = await readMailbox(edge, mailboxIdOf(i));
    const wrong = expected.whatIsWrong(mailboxIdOf(i), folders, messages);
    if (wrong !== null) oracle.fail(`mailbox ${mailboxIdOf(i)}: ${wrong}`);
    await checkBodies(world, edge, messages);
  }
  // A mailbox would hide a repeated notice behind its fingerprint.
  for (const probe of origin.oracle.probes.probes()) {
    const tokens = await edge.core.query(probes.ref(probe), { kind: 'tokens' } as const, asOperator);
    for (const [what, times] of Object.entries(tokens)) {
      if (times > 1 || what.startsWith('notice ')) oracle.fail(`probe ${probe}: ${what} happened ${times} times`);
    }
  }
}

export function readerOf({ cutId, facts, startedMs, shards, bodies }: SimBackup): BackupReader {
  const sizes = { bodies: bodies.size, dataBytes: 0, addedBytes: 0 };
  const times = { startedMs, finishedMs: startedMs };
  return {
    summary: { id: cutId, cluster: facts, programVersion: 'sim', inventory: {}, omitted: [], ...times, ...sizes },
    async *readRows(shard, section) {
      yield shards[shard]![section];
    },
    async *readBodies(hashes) {
      for (const hash of hashes) yield { hash, bytes: bodies.get(hash)! };
    },
    close: () => Promise.resolve(),
  };
}
