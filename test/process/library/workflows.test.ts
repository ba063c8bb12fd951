/** The order workflow of the manual on three processes, which are killed and cut off while orders run. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { test, type TestContext } from 'node:test';
import { startActorCluster } from '../../../drill/harness/actor-cluster.ts';
import { MeshProxy } from '../../../drill/harness/mesh-proxy.ts';
import { steadyPort } from '../../../drill/harness/process-ports.ts';
import { pause, until } from '../../../drill/harness/wait.ts';
import { SeededRandom } from '../../../drill/seeded-random.ts';
import { OrderLedger, type Service } from '../../library/workflows/order-ledger.ts';
import { onlyInLongRun } from '../../support/long-run.ts';
import { atEnd, tempDir } from '../../support/process-place.ts';

type Fault = 'kill' | 'killAll' | 'partition';

const child = new URL('./checkout.child.ts', import.meta.url);
const items = 1_000_000;

/** The services do their work before they answer, so that a kill in between repeats the step. */
async function startServices(t: TestContext, ledger: OrderLedger): Promise<void> {
  const server = createServer((request, response) => {
    const serve = async () => {
      const { order, input } = (await json(request)) as any;
      const key = request.headers['idempotency-key'] as string;
      const answer = ledger.serve(request.url!.slice(1) as Service, order, input, key);
      await pause(50);
      response.writeHead(answer === null ? 402 : 200).end(answer ?? '');
    };
    serve().catch(() => response.destroy());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  atEnd(t, () => void server.close().closeAllConnections());
  process.env['SERVICE_URL'] = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function startCluster(t: TestContext) {
  const links: { from: number; to: number; proxy: MeshProxy }[] = [];
  atEnd(t, () => links.forEach(({ proxy }) => proxy.close()));
  const programs = await startActorCluster(child, tempDir(t), 3, async (from, meshPorts) => {
    const dials = [];
    for (const [to, targetPort] of meshPorts.entries()) {
      if (to === from) continue;
      const proxy = await MeshProxy.start({ port: await steadyPort(), targetPort });
      links.push({ from, to, proxy });
      dials.push(`n${to + 1}=127.0.0.1:${proxy.port}`);
    }
    return { 'mesh.dial': dials };
  });
  atEnd(t, async () => void (await Promise.all(programs.map((program) => program.kill()))));
  return { programs, links };
}

async function ordersUnderFaults(t: TestContext, seed: number, faults: readonly Fault[]) {
  const random = new SeededRandom(seed);
  const ledger = new OrderLedger();
  await startServices(t, ledger);
  const { programs, links } = await startCluster(t);
  const running = new Set(programs);
  const placed = new Map<string, number>();
  let answered = 0;

  async function call(id: string | undefined, name: string, ...args: unknown[]): Promise<any> {
    for (;;) {
      await until('a node runs', () => running.size > 0, 120_000);
      try {
        return await random.pick([...running]).call({ id, call: name, args });
      } catch (error: any) {
        if (!error.transient || error.code === 'runStopped') throw error;
        await pause(20);
      }
    }
  }

  async function placeOrder() {
    const id = `order-${placed.size}`;
    placed.set(id, random.between(0, 9) === 0 ? 501 : 500);
    await call(id, 'start', { item: 'tea', cents: placed.get(id), waitMs: 2_000 });
    await pause(random.between(0, 300));

    const pack = () =>
      call(id, 'signal', 'packed', `parcel of ${id}`, { id: 'packed' }).catch(({ code }) =>
        assert.equal(code, 'runEnded'),
      );
    const cancel = () => call(id, 'cancel');
    await Promise.all(random.pick([[pack], [pack], [cancel], [pack, cancel], []]).map((act) => act()));
    answered++;
  }

  function moreOrders() {
    const goal = answered + 15;
    return until('more orders are placed', () => answered >= goal, 120_000);
  }

  async function inflict(fault: Fault) {
    await moreOrders();
    const victims = fault === 'killAll' ? [0, 1, 2] : [random.between(0, 2)];
    const isCut = ({ from, to }: (typeof links)[number]) =>
      victims.includes(to) || (fault === 'partition' && victims.includes(from));
    const proxies = links.filter(isCut).map(({ proxy }) => proxy);
    const victimPrograms = victims.map((at) => programs[at]!);
    for (const program of victimPrograms) running.delete(program);

    if (fault === 'partition') {
      for (const proxy of proxies) proxy.hold('forward', 'backward');
      await pause(random.between(1_000, 4_000));
      for (const proxy of proxies) proxy.heal(random.pick(['deliver', 'reset']));
    } else {
      for (const proxy of proxies) proxy.targetDies();
      await Promise.all(victimPrograms.map((program) => program.kill()));
      if (fault === 'kill') await moreOrders();
      for (const proxy of proxies) proxy.targetLives();
      await Promise.all(victimPrograms.map((program) => program.start()));
    }
    for (const program of victimPrograms) running.add(program);
  }

  await call('careless', 'start');
  await assert.rejects(call('careless', 'result'), { code: 'early' });

  await call(undefined, 'add', items);
  const stop = new AbortController();
  const callers = Array.from({ length: 8 }, async () => {
    while (!stop.signal.aborted) await placeOrder();
  });
  const inflictAll = async () => {
    for (const fault of faults) await inflict(fault);
  };
  await Promise.all([inflictAll().finally(() => stop.abort()), ...callers]);

  const courses: Record<string, number> = {};
  for (const [id, cents] of placed) {
    await call(id, 'result').catch((error) => assert.notEqual(error.code, 'runStopped', error.message));
    const course = ledger.check(await call(id, 'state'), cents);
    courses[course] = (courses[course] ?? 0) + 1;
  }
  t.diagnostic(JSON.stringify({ ...courses, repeats: ledger.repeats }));
  assert.equal(await call(undefined, 'left'), items - courses['completed']!);
  return { courses, repeats: ledger.repeats };
}

void test('each order is charged once, and shipped or refunded once, through a kill and a partition', async (t) => {
  await ordersUnderFaults(t, 1, ['kill', 'partition']);
});

void test('the same holds through 30 kills and 15 partitions', onlyInLongRun, async (t) => {
  const round: Fault[] = ['kill', 'partition', 'kill', 'kill', 'partition', 'kill', 'kill', 'partition', 'killAll'];
  const { courses, repeats } = await ordersUnderFaults(t, 2, Array.from({ length: 5 }, () => round).flat());
  assert.ok(courses['refunded']! > 0 && repeats > 0, 'orders were refunded, and the faults repeated steps');
});
