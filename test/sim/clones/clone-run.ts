/**
 * One seed in which disks of a loaded cluster are copied, and the copies start on machines of their own.
 *
 * Always: no clone links with an original, no original stops, and the originals keep exactly their own acknowledged writes. A clone stops
 * if it reaches its original at its start, or later reaches the cluster while the original has not restarted.
 * A clone is firewalled while its original is away, because that cannot be told from a move.
 */
import assert from 'node:assert/strict';
import { kindFeatures } from '../../../cluster/membership/metadata/features.ts';
import { ActorClient } from '../../../library/actor-client.ts';
import { engineKindsOf } from '../../../library/engine-kind.ts';
import { defineActor } from '../../../library/runtime.ts';
import { ApplicationWorld } from '../../../library/simulator/application-world.ts';
import { SimDisk } from '../../../library/simulator/disk.ts';
import { Machine } from '../../../library/simulator/machine.ts';
import { Hardware } from '../../../library/simulator/node-clock.ts';
import { Dice } from '../../../library/simulator/random.ts';
import { sleep } from '../../../runtime/base/waiting.ts';

const ledger = defineActor({
  name: 'ledger',
  commands: { add: (turn, text) => turn.put('texts', [...(turn.get('texts') ?? []), text]) },
  queries: { texts: (view) => view.get('texts') ?? [] },
});
const keys = ['a', 'b', 'c', 'd', 'e', 'f'];

export class CloneRun extends ApplicationWorld {
  readonly #originals = [...this.machines];
  /** Machine -> { original, isOpen, seesOriginal, movedAtMs, originalLife } */
  readonly #clones = new Map();
  readonly #acknowledged = [];
  readonly #script = this.dice.split('script');
  #written = 0;
  #isLoaded = true;

  constructor(seed) {
    const nodes = new Dice(`clones ${seed}`).pick([2, 3, 3, 3, 3, 5]);
    const definitions = [ledger];
    super(seed, {
      kinds: engineKindsOf(definitions),
      definitions,
      kindFeatures: kindFeatures(definitions),
      nodes,
      faults: [],
    });
    this.network.linking = (a, b) => {
      if (this.#clones.has(a) !== this.#clones.has(b))
        this.fail('a clone is linked', new Error(`${a.place} with ${b.place}`));
    };
    this.network.refused = (machine, by, { code }) => {
      if (code === 'moveUnconfirmed') this.happened.add('headStart');
      if (this.#clones.has(machine) && code === 'nodeIsCopy') this.#refuse(machine, 'refusedByPeer', by);
    };
  }

  async check() {
    let isDone = false;
    this.#story().then(
      () => (isDone = true),
      (error) => this.fail('the run', error),
    );
    await this.timeline.run(600_000, () => isDone || this.failure !== null);
    const problem = this.failure && `${this.failure.what}: ${this.failure.cause?.message}`;
    assert.ok(isDone && problem === null, [problem ?? 'the run did not end', ...this.story].join('\n'));
  }

  protected placeOf(machine, life, boot, kinds) {
    const place = super.placeOf(machine, life, boot, kinds);
    const clone = this.#clones.get(machine);
    if (clone === undefined) return place;
    const about = { ...place.cluster.about, address: `${machine.place}:4700` };
    return { ...place, cluster: { ...place.cluster, about, movedMs: () => Math.max(1, this.nowMs - clone.movedAtMs) } };
  }

  protected run(machine, life, boot) {
    if (life.isOver) return;
    const clone = this.#clones.get(machine);
    if (clone?.isOpen && clone.seesOriginal && clone.original.node !== null && clone.movedAtMs === null) {
      const { greeter } = clone.original.node;
      const hello = { ...greeter.hello(), incarnation: boot.marks.incarnation, marks: boot.marks.marks(), movedMs: 0 };
      assert.equal(greeter.judge(hello)?.code, 'nodeIsCopy', 'the original lets its copy start');
      return this.#refuse(machine, 'refusedAtStart', machine.id);
    }
    if (clone !== undefined && clone.movedAtMs === null) {
      Object.assign(clone, { movedAtMs: this.nowMs, originalLife: clone.original.node && clone.original.life });
    }
    super.run(machine, life, boot);
    void this.#load(machine, life);
  }

  /** Copies of different moments need not agree with each other, so a clone may stop for any reason. */
  protected stopped(machine, life, error) {
    if (!this.#clones.has(machine)) super.stopped(machine, life, error);
    else if (!life.isOver) this.stop(machine, 0.5);
  }

  async #story() {
    const dice = this.#script;
    await this.form();
    const count = dice.chance(0.5) ? this.#originals.length : dice.whole(1, this.#originals.length);
    for (const original of dice.some(this.#originals, count)) await this.#copy(original);
    const isOpen = dice.chance(0.3);
    for (const machine of this.#clones.keys()) {
      this.#firewall(machine, isOpen);
      this.start(machine);
    }

    for (let steps = dice.whole(2, 6); steps > 0; steps--) {
      await this.timeline.sleep(dice.spread(20, 3_000));
      const fault = dice.pick(this.#faults);
      await Promise.resolve(fault(dice.pick(this.#originals), dice.pick([...this.#clones.keys()])));
    }

    for (const machine of this.#clones.keys()) this.#firewall(machine, true);
    await this.timeline.sleep(2_000);
    for (const [machine, { original, originalLife }] of this.#clones) {
      assert.ok(!machine.isUp || originalLife !== original.life, `${machine.place} runs beside its original`);
    }
    await this.#compare();
  }

  readonly #faults = [
    (_original, clone) => this.#firewall(clone, true),
    (_original, clone) => {
      this.tell('cloneRestart', `${clone.place} restarts`);
      this.stop(clone, 0.5, this.#script.chance(0.5));
      this.start(clone);
    },
    (original) => {
      this.tell('reset', `the links of ${original.id} are reset as the firewalls open`);
      for (const other of this.#originals) this.network.reset(original, other);
      for (const clone of this.#clones.keys()) this.#firewall(clone, true);
    },
    (original) =>
      this.#whileAway(original, async () => {
        this.tell('restart', `${original.id} restarts`);
        this.stop(original, 0.5, this.#script.chance(0.5));
        await this.timeline.sleep(this.#script.spread(50, 5_000));
        this.start(original);
      }),
    (original) =>
      this.#whileAway(original, async () => {
        this.tell('partition', `${original.id} is cut off`);
        const others = this.machines.filter((other) => other !== original);
        for (const other of others) {
          this.network.cut(original, other);
          this.network.reset(original, other);
        }
        await this.timeline.sleep(this.#script.spread(500, 6_000));
        for (const other of others) this.network.heal(original, other, true);
      }),
  ];

  async #copy(original) {
    const dice = this.#script;
    await this.timeline.sleep(dice.spread(1, 500));
    const isCold = dice.chance(0.2);
    if (isCold) this.stop(original, 0.5);
    const disk = new SimDisk(
      this.timeline,
      dice.split(original.id),
      { commitMsMin: 0.5, commitMsMax: 2 },
      () => undefined,
    );
    disk.rows = original.disk.rows.copy();
    this.tell(isCold ? 'coldCopy' : 'copy', `the disk of ${original.id} is copied${isCold ? ' during a restart' : ''}`);
    this.start(original);
    await this.until(() => this.#isBack(original));

    const machine = Object.assign(new Machine(original.id, disk, new Hardware(0, 1)), {
      cloneNumber: 1,
      hasJoined: true,
      nodesKnown: original.nodesKnown,
    });
    this.#clones.set(machine, { original, isOpen: true, seesOriginal: dice.chance(0.5), movedAtMs: null });
    // The order of the machines decides who wins a race for a link.
    this.machines.splice(dice.whole(1, this.machines.length), 0, machine);
  }

  /** The other clones may reach the cluster as soon as this original returns. */
  async #whileAway(original, fault) {
    const own = [...this.#clones].find(([, clone]) => clone.original === original)?.[0];
    for (const clone of this.#clones.keys()) this.#firewall(clone, false);
    await fault();
    for (const clone of this.#clones.keys()) if (clone !== own) this.#firewall(clone, true);
    await this.until(() => this.#isBack(original));
  }

  #isBack(original) {
    return this.#originals.every(
      (other) =>
        other === original || (other.node !== null && original.node !== null && this.network.isTwoWay(original, other)),
    );
  }

  #firewall(machine, isOpen) {
    const clone = this.#clones.get(machine);
    if (clone.isOpen === isOpen) return;
    clone.isOpen = isOpen;
    if (isOpen) this.tell('open', `${machine.place} reaches the cluster`);
    for (const original of this.#originals) {
      if (isOpen) this.network.heal(machine, original, true);
      else this.network.cut(machine, original);
    }
  }

  #refuse(machine, how, by) {
    this.tell(how, `${machine.place} is refused by ${by}`);
    this.stop(machine, 0.5);
    machine.hasJoined = false;
  }

  #client(machine, life) {
    const { router, watches } = machine.node.cluster;
    const random = this.dice.split(`client ${machine.place} ${life.number} ${this.#written}`);
    return new ActorClient({ kinds: [ledger], clock: life.clock, random, cluster: { router, watches } }).actor;
  }

  async #load(machine, life) {
    const actor = this.#client(machine, life);
    const isClone = this.#clones.has(machine);
    while (this.#isLoaded) {
      await sleep(life.clock, 400);
      const number = this.#written++;
      const text = `${isClone ? 'clone' : 'original'} ${number}`;
      const isTaken = await actor(ledger, keys[number % keys.length])
        .ask('add', text, { timeoutMs: 2_000 })
        .then(
          () => true,
          () => false,
        );
      if (isTaken && isClone) this.happened.add('clonesWrite');
      else if (isTaken) this.#acknowledged.push(text);
    }
  }

  async #compare() {
    this.#isLoaded = false;
    const [first] = this.#originals;
    const actor = this.#client(first, first.life);
    const acknowledged = [...this.#acknowledged];
    const stored = [];
    for (const key of keys) {
      await actor(ledger, key).ask('add', `original ${key}`, { timeoutMs: 20_000 });
      stored.push(...(await actor(ledger, key).query('texts')));
    }
    assert.deepEqual(
      stored.filter((text) => text.startsWith('clone')),
      [],
      'a clone wrote into the cluster',
    );
    assert.deepEqual(
      acknowledged.filter((text) => !stored.includes(text)),
      [],
      'acknowledged writes are lost',
    );
    assert.equal(new Set(stored).size, stored.length, 'a write is there twice');
  }
}
