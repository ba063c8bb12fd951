/** Links come up and stay up when the peer is reachable but slow. */
import assert from 'node:assert/strict';
import { connect, createServer, type Socket } from 'node:net';
import { test } from 'node:test';
import { linkSlackOf } from '../../../cluster/mesh/link-slack.ts';
import { systemClock } from '../../../runtime/base/clock.ts';
import { linked, MeshWorld, n1, n2 } from './mesh-world.ts';
import { until } from './until.ts';

void test('a handshake may take longer than the TCP connect is allowed to', async (t) => {
  const connectMsMax = 100;
  const world = new MeshWorld(t);
  const [a, b] = [await world.node(n1, { settings: { connectMsMax } }), await world.node(n2)];
  const sockets: Socket[] = [];
  const slowProxy = createServer((client) => {
    const target = connect(b.place);
    for (const socket of [client, target]) sockets.push(socket.on('error', () => socket.destroy()));
    systemClock.after(3 * connectMsMax, () => void client.pipe(target).pipe(client));
  });
  t.after(() => {
    slowProxy.close();
    for (const socket of sockets) socket.destroy();
  });
  await new Promise<void>((resolve) => slowProxy.listen(0, '127.0.0.1', resolve));
  const { port } = slowProxy.address() as { port: number };
  a.transport.peersAre([{ node: n2, addresses: [`127.0.0.1:${port}`] }]);
  await linked(a, b);
});

void test('the silence that closes a link grows with the timeout scale, up to a limit', async (t) => {
  const world = new MeshWorld(t);
  let checks = 0;
  const timeoutScale = (): number => {
    checks++;
    return 1_000;
  };
  const settings = { lookMs: 20, silentLooksMax: 3, silenceScaleMax: 4 };
  const b = await world.node(n2, { settings, timeoutScale });
  const link = await (await world.played(n1)).link(b);
  link.log.ws.pause();
  await until(() => b.told.includes('unlinked n1'), 'the silent link is closed');
  assert.ok(checks >= 12, `closed after ${checks} checks`);
});

void test('the link slack is 0 on a LAN, and otherwise the growth of the suspicion timeout', () => {
  const slackAt = (scale: number): number => linkSlackOf({ timeoutMs: () => 450 * scale, timeoutScale: () => scale })();
  assert.deepEqual([1, 2, 11].map(slackAt), [0, 450, 4_500]);
});
