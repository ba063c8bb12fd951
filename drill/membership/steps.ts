/** The steps of the membership drill. Each starts and ends with all shards available and fully replicated. */
import { until } from '../harness/wait.ts';
import { drainCutOff, joinCutOff, moveCutOff, orderCutOff, promoteCutOff, removeCutOff } from './cut-off.ts';
import { copiesMsMax, lookMs, type Stage } from './stage.ts';

export interface Step {
  readonly name: string;
  /** The members that it begins with: those of the step before, or who joined ahead of a drill that begins here. */
  readonly from: readonly string[];
  readonly run: (stage: Stage) => Promise<void>;
}

/** The one that joins as a witness. */
export const witness = 'n8';
export const nodesInAll = 9;

const four = ['n1', 'n2', 'n3', 'n4'];
const five = [...four, 'n5'];
const repaired = ['n1', 'n2', 'n6'];
const grown = [...repaired, 'n9'];
const witnessed = ['n1', 'n7', witness];

export const steps: readonly Step[] = [
  { name: '1 -> 2 nodes', from: ['n1'], run: (stage) => grow(stage, 'n2') },
  { name: '2 -> 3 nodes', from: ['n1', 'n2'], run: (stage) => grow(stage, 'n3') },
  { name: '3 -> 5 nodes', from: ['n1', 'n2', 'n3'], run: (stage) => grow(stage, 'n4', 'n5') },
  { name: 'each node is drained and undrained', from: five, run: drainEach },
  { name: 'n1 is drained; n2 is killed meanwhile', from: five, run: (stage) => drainCutOff(stage, 'n2') },
  { name: '5 -> 4: n5 leaves and is killed meanwhile', from: five, run: (stage) => leave(stage, 'n5', 'n5') },
  { name: '4 -> 3: n4 leaves; n2 is killed meanwhile', from: four, run: (stage) => leave(stage, 'n4', 'n2') },
  { name: 'n6 replaces dead n3 and is killed meanwhile', from: ['n1', 'n2', 'n3'], run: replaceDead },
  { name: 'each node is restarted', from: repaired, run: restartEach },
  {
    name: '3 -> 4: n9 joins; n2 and n9 are killed meanwhile',
    from: repaired,
    run: (stage) => joinCutOff(stage, 'n9', 'n2'),
  },
  { name: 'move and rebalance, with a kill during each', from: grown, run: (stage) => moveCutOff(stage, 'n2', 'n9') },
  { name: 'dead n9 is removed; n1 is killed meanwhile', from: grown, run: (stage) => removeCutOff(stage, 'n9', 'n1') },
  { name: 'two of three are lost, n1 is promoted', from: repaired, run: promoteLast },
  { name: 'a second node and a witness join', from: ['n1'], run: (stage) => grow(stage, 'n7', witness) },
  { name: 'the witness is killed', from: witnessed, run: (stage) => killAndReturn(stage, witness) },
  { name: 'n1 of two is killed', from: witnessed, run: (stage) => killAndReturn(stage, 'n1') },
  { name: 'n7 of two is killed', from: witnessed, run: (stage) => killAndReturn(stage, 'n7') },
  { name: 'no witness: n7 is lost, n1 killed during promote', from: witnessed, run: promoteOfTwo },
];

async function grow(stage: Stage, ...ids: readonly string[]): Promise<void> {
  await stage.join(...ids);
  await stage.whole();
}

async function drainEach(stage: Stage): Promise<void> {
  for (const { id } of stage.members) {
    await stage.moving(id, () => stage.drain(id));
  }
}

/** Cut off by a kill -9, of the one that leaves or of another one, and told again. */
async function leave(stage: Stage, id: string, killed: string): Promise<void> {
  const before = await stage.copies(id);
  await stage.order(id, 'leave', '--detach');
  await until(
    `${id} has transferred some replicas`,
    async () => (await stage.copies(id)) < before,
    copiesMsMax,
    lookMs,
  );
  await stage.node(killed).kill();
  await stage.watch.allServed();
  await stage.start(killed);
  // Whoever led the metadata may just have been killed: an operator looks at the status before he repeats it.
  await stage.served(id);
  // It goes on by itself, and may be on its way out by now.
  await stage.order(id, 'leave').catch((error: Error) => {
    if (!/\[(notRunning|nodeWentAway)\]/.test(error.message)) throw error;
  });
  await until(`${id} exits`, () => stage.node(id).life.exit?.code === 0, copiesMsMax);
  await stage.order(id, 'leave');
  stage.forget(id);
  await stage.whole();
}

async function replaceDead(stage: Stage): Promise<void> {
  await stage.node('n3').kill();
  await stage.watch.allServed();
  await stage.missed('n3');
  await stage.join('n6');
  stage.forget('n3');
  await orderCutOff(stage, 'n6', 'replace', 'n3', '--with', 'n6');
}

async function restartEach(stage: Stage): Promise<void> {
  for (const { id } of stage.members) {
    await stage.moving(id, async () => {
      await stage.node(id).terminate();
      await stage.start(id);
    });
    await stage.whole();
  }
}

/**
 * From the death of the first on, a mail is accepted only when the disks of both others have it. So once n1 has also what came
 * before, nothing is lost with the second.
 */
async function promoteLast(stage: Stage): Promise<void> {
  const [first, second] = stage.members.filter(({ id }) => id !== 'n1').map(({ id }) => id) as [string, string];
  await stage.node(first).kill();
  await stage.watch.allServed();
  await stage.hasAll('n1');
  await stage.node(second).kill();
  await stage.missed(second);
  await stage.order('n1', 'promote', '--yes');
  stage.forget(first, second);
  await stage.watch.allServed();
}

/** Of two nodes each has all that was accepted, and neither goes on alone unless it is told to. */
async function promoteOfTwo(stage: Stage): Promise<void> {
  await stage.lose(witness);
  await stage.order('n1', 'remove', witness);
  await stage.whole();
  const { faultTolerance } = await stage.node('n1').ask<{ readonly faultTolerance: number }>(['cluster', 'status']);
  if (faultTolerance !== 0) throw new Error(`Two nodes report a fault tolerance of ${faultTolerance}, expected 0.`);
  await stage.hasAll('n1');
  await stage.lose('n7');
  await promoteCutOff(stage, 'n1');
  await stage.watch.allServed();
}

/** What came meanwhile is on one disk, which must not be the next to go. */
async function killAndReturn(stage: Stage, id: string): Promise<void> {
  await stage.node(id).kill();
  await stage.watch.allServed();
  await stage.start(id);
  await stage.whole();
  for (const node of stage.members) if (!node.isWitness) await stage.hasAll(node.id);
}
