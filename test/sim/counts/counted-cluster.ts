/** A cluster without faults, with the product's default limits, on a LAN and SSDs. A meter counts its work. */
import { setUp } from '../clients/setup.ts';
import { formCluster } from '../forming.ts';
import { whatIsMisplaced } from '../oracle/placement-check.ts';
import { runPhase } from '../phase.ts';
import { drawPlan, type Plan } from '../plan.ts';
import { SimWorld } from '../world/sim-world.ts';
import { Meter } from './meter.ts';

const disk = { commitMsMin: 0.5, commitMsMax: 2 } as const;
const linkDelayMs = 0.2;
/** Makes an event of the core thread cost 60 µs, so that input queues up under load as it does on a real node. */
const slowness = 3;
const phaseMsMax = 600_000;
const lookMs = 100;
/** Longer than an idle node waits before its checkpoint. */
const quietMs = 500;

export interface ClusterShape {
  readonly seed: number;
  readonly nodes: number;
  readonly shards: number;
  readonly recipients: number;
}

export class CountedCluster {
  readonly world: SimWorld;
  readonly meter: Meter;

  constructor(shape: ClusterShape) {
    this.world = new SimWorld(planOf(shape), null);
    this.meter = new Meter(this.world);
    this.world.network.delayMs = linkDelayMs;
    this.world.assembling = (_, placeFor) => {
      const place = placeFor(this.world.oracle);
      return Promise.resolve(this.meter.assemble({ ...place, cluster: { ...place.cluster, host: {} } }));
    };
  }

  /** Joins the nodes, waits until replicas and leaders are in place, and creates the mailboxes. */
  async form(): Promise<void> {
    const { world } = this;
    for (const machine of world.machines) world.start(machine);
    await this.run('forming', formCluster(world, world.newCore('form')));
    world.isSetUp = true;
    await this.#until('placing', () => whatIsMisplaced(world));
    await this.run('creating mailboxes', setUp(world));
    for (const machine of world.machines) machine.slowness = slowness;
  }

  /** Waits until the followers have applied everything and all rows are checkpointed. */
  settle(): Promise<void> {
    const { world, meter } = this;
    return this.#until('settling', () => (world.nowMs - meter.lastWriteMs < quietMs ? 'nodes still write' : null));
  }

  /** Advances virtual time until the work is done. @throws {Error} if it fails, or the oracle finds a violation */
  async run(phase: string, work: Promise<unknown>, awaited: () => string | null = () => null): Promise<void> {
    await runPhase(this.world, phase, work, phaseMsMax, awaited);
    if (this.world.oracle.broken !== null) throw new Error(this.world.oracle.broken);
  }

  #until(phase: string, awaited: () => string | null): Promise<void> {
    const wait = async (): Promise<void> => {
      while (awaited() !== null) await this.world.timeline.sleep(lookMs);
    };
    return this.run(phase, wait(), awaited);
  }
}

function planOf({ seed, nodes, shards, recipients }: ClusterShape): Plan {
  const drawn = drawPlan(seed, { nodes, profile: 'quiet', forming: 'founded' });
  return {
    ...drawn,
    machines: drawn.machines.map(({ name }) => ({ name, skewMs: 0, pace: 1, disk, isLate: false })),
    mix: { ...drawn.mix, mailboxes: recipients },
    shardCount: shards,
    replicas: 3,
    zones: 1,
    witness: null,
    isUpgraded: false,
    repairAfterMs: 0,
    attemptMs: phaseMsMax,
    limits: {},
    faults: [],
  };
}
