/**
 * Checks that the voters of an idle cluster answer at once, whatever state the standbys are in.
 *
 * Under load, the next event hides a lost wake-up. So the requests come one at a time, after all clients have ended.
 */
import { theCluster } from '../../cluster/membership/metadata/protocol.ts';
import type { Outcome, Settle } from '../../runtime/actor/request.ts';
import { CommandIds } from '../../runtime/threads/command-ids.ts';
import { probes } from './clients/probe-actor.ts';
import { isStandby } from './forming.ts';
import type { Machine } from '../../library/simulator/machine.ts';
import type { SimWorld } from './world/sim-world.ts';

/** Covers a few round trips and writes. It is below the suspicion timeout and Raft's retry, so a wait for either fails. */
const answerMsMax = 250;
const suspectedMs = 3_000;
const principal = { kind: 'operator', id: 'oracle' } as const;

export async function checkIdleCluster(world: SimWorld): Promise<void> {
  const standbys = world.machines.filter((machine) => isStandby(world, machine));
  const voters = world.machines.filter((machine) => !standbys.includes(machine));
  const askVoters = async (state: string): Promise<void> => {
    for (const voter of voters) await askVoter(world, voter, state);
  };
  await askVoters('up');
  for (const { disk } of standbys) disk.stalledUntilMs = world.nowMs + suspectedMs;
  await askVoters('stalled');
  for (const standby of standbys) world.stop(standby, 0.5, true);
  await askVoters('silent');
  await world.timeline.sleep(suspectedMs);
  await askVoters('down');
}

async function askVoter(world: SimWorld, { id, life, node }: Machine, state: string): Promise<void> {
  const { timeline, oracle } = world;
  const expectAnswer = async (what: string, send: (settle: Settle) => void): Promise<void> => {
    const answered = new Promise<Outcome>((resolve) => timeline.after(0, life!, () => send(resolve)));
    const outcome = await Promise.race([answered, timeline.sleep(answerMsMax).then(() => null)]);
    if (outcome?.ok === true) return world.count('idle answers');
    const result = outcome === null ? `no answer in ${answerMsMax} ms` : outcome.error.code;
    oracle.fail(`idle cluster, standbys ${state}: ${what} at ${id} got ${result}`);
  };
  const ids = new CommandIds(world.dice.split(`idle ${id} ${state}`));
  const probe = probes.ref(`idle ${id} ${state}`);
  const write = {
    ...probe,
    command: { kind: 'add', token: state },
    id: { caller: ids.caller, seq: ids.nextSeq() },
    settledBelow: ids.settledBelow,
    principal,
    trace: 'idle',
    bodies: [],
    timeoutMs: answerMsMax,
  };
  await expectAnswer('a read', (settle) => node!.query({ ...probe, query: { kind: 'sum' }, principal }, settle));
  await expectAnswer('a map read', (settle) =>
    node!.query({ ...theCluster, query: { kind: 'map' }, principal }, settle),
  );
  await expectAnswer('a write', (settle) => node!.ask(write, settle));
  await expectAnswer('a repeated write', (settle) => node!.ask(write, settle));
  await expectAnswer('a list of actors', (settle) => {
    const listed = node!.inspect('actors', { kind: probes.kind, after: null, limit: 1 });
    void listed.then((answer) => settle({ ok: true, answer }));
  });
}
