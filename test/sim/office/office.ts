/**
 * A whole mail server on virtual time: one or three nodes with the production actors, admin endpoints, commands, background work,
 * delivery and JMAP methods. The same seed and the same calls give the same trace.
 *
 * Leaves to real nodes: sockets, TLS, threads and LMDB. `time-driver.ts` explains when time moves.
 */
import assert from 'node:assert/strict';
import { localCaller } from '../../../actors/operations/calls/caller.ts';
import { invoke, type NodeContext } from '../../../actors/admin/endpoints/invoke.ts';
import { submit, type SubmitContext } from '../../../actors/delivery/accept/submit.ts';
import { restoreMailStore } from '../../../app/restore-store.ts';
import type { Machine } from '../../../library/simulator/machine.ts';
import { Hardware, NodeClock } from '../../../library/simulator/node-clock.ts';
import { nature } from '../../../library/simulator/timeline.ts';
import type { AdminRow } from '../../../runtime/admin/admin-row.ts';
import type { BackupReader } from '../../../runtime/backup/repository/protocol.ts';
import type { Clock } from '../../../runtime/base/clock.ts';
import { hourMs } from '../../../runtime/base/durations.ts';
import { errorData, OperationError } from '../../../runtime/base/errors.ts';
import { randomText } from '../../../runtime/base/ids.ts';
import { unlessAborted } from '../../../runtime/base/waiting.ts';
import type { CliRow } from '../../../runtime/cli/cli-row.ts';
import { nodeWentAway } from '../../../runtime/cli/codes.ts';
import { MemoryDisk, MemoryStore } from '../../../runtime/store/memory-store.ts';
import { type CliSaid, runCommandLine } from '../../support/command-line.ts';
import { allEndpoints } from '../../support/endpoints.ts';
import { type JmapUser, jmapServices, jmapUserAt } from '../../support/jmap-user.ts';
import { memoryTransport } from './admin-transport.ts';
import { readBackup } from './backup.ts';
import type { OfficeNode } from './office-node.ts';
import { type OfficeOptions, OfficeWorld } from './office-world.ts';
import type { Outside } from './outside.ts';
import { restMsMax } from './time-driver.ts';

/** A shorter wait is simulated in full. In a longer one the machines are suspended, which saves their pings. */
const suspendMsMin = 1_000;
const sleepsMsMax = hourMs;

export async function simulatedOffice(options: OfficeOptions = {}): Promise<Office> {
  const office = new Office(new OfficeWorld(options));
  await office.form();
  return office;
}

/** Accepts a message as submission does, and returns its id. */
export async function submitText(
  context: SubmitContext,
  from: string,
  to: readonly string[],
  text: string,
): Promise<string> {
  const { mailId } = await submit(context, {
    reversePath: from,
    submitter: 'test',
    recipients: to.map((address) => ({ address, notify: null, orcpt: null })),
    bytes: new TextEncoder().encode(text),
    dsn: { ret: null, envelopeId: null },
    smtpUtf8: false,
    received: null,
    sentCopy: null,
    signs: true,
    principal: { kind: 'node', id: 'test' },
  });
  return mailId;
}

/** A download breaks off when its node ends, as it does on a socket. */
async function* cutOffBy(ended: AbortSignal, bytes: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const pieces = bytes[Symbol.asyncIterator]();
  try {
    for (;;) {
      const piece = await unlessAborted(ended, pieces.next());
      if (piece.done) return;
      yield piece.value;
    }
  } catch (error) {
    throw ended.aborted ? nodeWentAway(error) : error;
  } finally {
    if (!ended.aborted) await pieces.return?.();
  }
}

export class Office {
  readonly world: OfficeWorld;
  /** The right time, whatever the nodes believe. */
  readonly clock: Clock;
  /** The longest unbroken time that `pass` has spent without a quorum. */
  longestOutageMs = 0;
  #outageMs = 0;

  constructor(world: OfficeWorld) {
    this.world = world;
    this.clock = world.driver.clockOf(new NodeClock(world.timeline, nature, new Hardware(world.skewMs, 1)), null);
  }

  get outside(): Outside {
    return this.world.outside;
  }

  /** The hash of all that has happened. */
  get trace(): string {
    return this.world.trace.hash;
  }

  /** @param name default: the node that has been up longest */
  node(name?: string): OfficeNode {
    const node = name === undefined ? this.world.nodes.values().next().value : this.world.nodes.get(name);
    if (node === undefined) throw nodeWentAway(new Error('The node is down.'));
    return node;
  }

  /** Runs work as a thread of a node does. @throws {OperationError} `nodeWentAway` if the node crashes first */
  async on<Value>(name: string | undefined, work: (context: NodeContext) => Promise<Value>): Promise<Value> {
    const { context, ended } = this.node(name);
    try {
      return await unlessAborted(ended.signal, work(context));
    } catch (error) {
      throw ended.signal.aborted ? nodeWentAway(error) : error;
    }
  }

  /** Calls an admin endpoint as the local socket does. */
  call(endpoint: string, args: object = {}, node?: string): Promise<any> {
    const row = allEndpoints.find(({ name }) => name === endpoint);
    assert.ok(row, `There is no endpoint "${endpoint}".`);
    return this.#invoke(row, args, undefined, node);
  }

  /** Runs `ringpost WORDS`, and returns its exit status and outputs. @param row replaces the command */
  cli(words: readonly string[], input: string | Uint8Array = '', node?: string, row?: CliRow): Promise<CliSaid> {
    const { clock, world } = this;
    const random = world.dice.split(`command ${world.timeline.events}`);
    const transport = memoryTransport({
      run: (endpoint, args, upload) => this.#invoke(endpoint, args, upload, node),
      bug(what, error) {
        if (errorData(error).code !== 'nodeWentAway') world.fail(what, error);
      },
    });
    return runCommandLine(words, {
      input,
      clock,
      random,
      localTransport: () => transport,
      ...(row && { rows: [row] }),
    });
  }

  /** Runs a command, and returns its JSON. @throws {OperationError} the error of the command */
  async json(words: readonly string[], input?: string | Uint8Array, node?: string, row?: CliRow): Promise<any> {
    const { status, text, err } = await this.cli([...words, '--json'], input, node, row);
    if (status === 0) return JSON.parse(text);

    const reported = /^\{"error":.*/m.exec(err);
    throw reported === null
      ? new Error(`${words.join(' ')}: ${status} ${err}`)
      : new OperationError(JSON.parse(reported[0]).error);
  }

  /** Returns the id of the message. */
  send(from: string, to: readonly string[], text: string, node?: string): Promise<string> {
    return this.on(node, (context) => submitText(context, from, to, text));
  }

  /** Runs JMAP methods as the user of an address. */
  jmap<Value>(address: string, work: (user: JmapUser) => Promise<Value>, node?: string): Promise<Value> {
    return this.on(node, async (context) => {
      const services = await jmapServices(context, (what, error) => this.world.fail(what, error));
      return await work(await jmapUserAt(services, address));
    });
  }

  /** Waits until no call, turn, notice, due timer or announced work is left. Throws the first failure of a node. */
  async rest(): Promise<void> {
    const pending = await this.#within(
      sleepsMsMax,
      'The office is not at rest: a loop keeps sleeping or calling.',
      this.world.driver.run(),
    );
    if (pending !== null) throw new Error(`The office is not at rest after ${restMsMax / 1_000} s: ${pending}.`);
  }

  /** Lets time pass, and rests at each timer on the way. */
  async pass(durationMs: number): Promise<void> {
    const { world } = this;
    assert.ok(durationMs >= 0, `${durationMs} is not a number of milliseconds.`);
    const endMs = world.nowMs + durationMs;
    await this.rest();
    this.#outageMs = world.hasQuorum ? 0 : this.#outageMs + durationMs;
    this.longestOutageMs = Math.max(this.longestOutageMs, this.#outageMs);

    while (world.nowMs < endMs) {
      const nextTimerMs = world.hasQuorum ? world.nextTimerMs : endMs;
      const nextMs = Math.min(endMs, nextTimerMs, world.driver.nextAlarmMs);
      if (nextMs - world.nowMs >= suspendMsMin && !world.driver.isRunning) world.timeline.skipTo(nextMs);
      await world.driver.during(null, world.timeline.sleep(nextMs - world.nowMs));
      await this.rest();
    }
  }

  /** Suspends all machines for that long. The timers that fall due meanwhile fire together. */
  async suspend(durationMs: number): Promise<void> {
    await this.rest();
    this.world.timeline.skipTo(this.world.nowMs + durationMs);
    await this.rest();
  }

  /** Makes the wall clock of a node wrong by that much. With 0 it is right again. */
  setClockAhead(ms: number, name = 'n1'): void {
    this.#machine(name).hardware.skewMs = this.world.skewMs + ms;
  }

  /** Kills a node at once. Writes that it has not been told of may be lost. */
  crash(name = 'n1'): void {
    this.world.note(`${name} crashes`);
    this.world.stop(this.#machine(name), 0.5);
  }

  /** Starts a node that is down, and waits until it serves. */
  async restart(name = 'n1'): Promise<void> {
    const { world } = this;
    const machine = this.#machine(name);
    world.start(machine);

    const { life } = machine;
    const serves = () => world.nodes.has(name) && (!world.hasQuorum || machine.node!.cluster.membership.map !== null);
    await this.#until(world.until(() => life!.isOver || world.failure !== null || serves()));
    if (world.hasQuorum) this.#outageMs = 0;
  }

  /** Reads a consistent backup into memory, while other work goes on. */
  backUp(node?: string): Promise<BackupReader> {
    return this.on(node, ({ core, clock, random }) => readBackup(core, clock, randomText(random, 16)));
  }

  /** Replaces all machines by empty ones, restores the backup on the first, and lets the others join. */
  async restore(reader: BackupReader): Promise<void> {
    const { world } = this;
    world.note('the backup is restored');
    for (const machine of world.machines) {
      world.stop(machine, 0);
      machine.disk.rows = new MemoryDisk();
      machine.hardware.savedMs = this.clock.nowMs();
      Object.assign(machine, { hasJoined: false, nodesKnown: [] });
    }

    const store = new MemoryStore({ disk: world.machines[0]!.disk.rows, settle: (apply) => this.clock.soon(apply) });
    const { lost } = await restoreMailStore({ reader, store, nowMs: this.clock.nowMs() });
    assert.deepEqual(lost, []);
    await store.close();
    await this.form();
  }

  async form(): Promise<void> {
    await this.#until(this.world.form());
    await this.rest();
  }

  /** Ends all nodes. Throws the first failure of a node. */
  stop(): void {
    for (const machine of this.world.machines) this.world.stop(machine, 1);
    this.world.driver.stop();
    this.#throwFailure();
  }

  #until(met: Promise<void>): Promise<void> {
    return this.world.driver.during(null, this.#within(restMsMax, 'The nodes did not start.', met));
  }

  /** The first failure of a node explains more than the limit does. */
  async #within<Value>(msMax: number, problem: string, work: Promise<Value>): Promise<Value> {
    const late = Promise.withResolvers<never>();
    const cancel = this.world.timeline.after(msMax, nature, () => late.reject(new Error(problem)));
    try {
      return await Promise.race([work, late.promise]);
    } finally {
      cancel();
      this.#throwFailure();
    }
  }

  #invoke(row: AdminRow, args: unknown, upload?: Uint8Array, node?: string): Promise<unknown> {
    this.world.note(`call ${row.name}`);
    return this.on(node, async (context) => {
      const { signal } = this.node(node).ended;
      const result = await invoke(row, localCaller, context, args, upload);
      const isStream = row.transfer === 'download' || row.transfer === 'convert';
      return isStream ? cutOffBy(signal, result as AsyncIterable<Uint8Array>) : result;
    });
  }

  #machine(name: string): Machine {
    const machine = this.world.machines.find(({ id }) => id === name);
    assert.ok(machine, `There is no node "${name}". The nodes are named n1, n2 and n3.`);
    return machine;
  }

  #throwFailure(): void {
    const { failure } = this.world;
    if (failure !== null)
      throw new Error(`${failure.what}: ${(failure.cause as Error).message}`, { cause: failure.cause });
  }
}
