/** The webmail behind HAProxy on three nodes, of which the one that serves a request is killed. Also the slow tests of the outbox. */
// Tier: long
import { deepEqual, match, ok } from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import type { ClusterNode } from '../../../drill/harness/process-cluster-node.ts';
import { addAccount, testPassword } from '../../../drill/harness/process-mailboxes.ts';
import { SmtpClient } from '../../../drill/harness/smtp-client.ts';
import { deliver } from '../../../drill/harness/smtp-delivery.ts';
import { requiresTool } from '../../../drill/harness/tools.ts';
import { until } from '../../../drill/harness/wait.ts';
import { startRemote } from '../../support/courier-remote.ts';
import { jmapClient } from '../../support/jmap-client.ts';
import { ann, atEnd } from '../../support/process-place.ts';
import { startBalanced, waitMsMax } from '../haproxy.ts';
import { enterOwnNetwork } from '../own-network.ts';
import { launchBrowser } from './support/browser.ts';
import { openMailTab } from './support/mail-tab.ts';
import { enterPassword } from './support/sign-in.ts';
import { body, composer, expectTexts, press, write } from './webmail/drafting.ts';
import { run as runWithTabs } from './webmail/outbox-tabs.ts';
import { startWorld } from './webmail/world.ts';

enterOwnNetwork();

/** Passes connections to the balancer. While it holds, no reply gets out before the kill, however fast the node is. */
async function startRelay(t: TestContext, port: number) {
  let held: Set<Socket> | null = null;
  const server = createServer((client) => {
    const balancer = connect(port, '127.0.0.1');
    client.pipe(balancer).on('data', (bytes: Buffer) => (held === null ? client.write(bytes) : held.add(client)));
    balancer.on('error', () => {}).on('close', () => client.end());
    client.on('error', () => {}).on('close', () => balancer.destroy());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  atEnd(t, () => void server.close());
  return {
    port: (server.address() as AddressInfo).port,
    hold: (): void => void (held = new Set()),
    release(): void {
      for (const client of held ?? []) client.destroy();
      held = null;
    },
  };
}

async function callsOf({ httpPort }: ClusterNode, method: string): Promise<number> {
  const text = await (await fetch(`http://127.0.0.1:${httpPort}/metrics`)).text();
  return Number(new RegExp(`^ringpost_jmap_method_calls_total.*"${method}".* (\\d+)$`, 'm').exec(text)?.[1] ?? 0);
}

void test(
  'killing the serving node loses no text and sends no second copy',
  requiresTool('haproxy', 'chromium'),
  async (t) => {
    const [{ cluster, ports }, remote] = await Promise.all([startBalanced(t, []), startRemote({})]);
    atEnd(t, () => remote.stop());
    const [browser, relay] = [await launchBrowser(), await startRelay(t, ports.https)];
    atEnd(t, () => browser.close());
    const bob = 'bob@example.org';
    await addAccount(cluster.node('n1').life, bob);
    await cluster.node('n1').life.admin('settings-set', { key: 'relay', value: `127.0.0.1:${remote.port}` });
    const jmapOf = (address: string) =>
      jmapClient(cluster.nodes.find(({ isRunning }) => isRunning)!.httpPort, address, testPassword, [
        'urn:ringpost:webmail',
      ]);
    const origin = `https://localhost:${relay.port}`;
    const { page } = await openMailTab(browser, origin, { ignoreHTTPSErrors: true, serviceWorkers: 'block' });
    let pushes = 0;
    page.on('websocket', (socket) =>
      socket.on('framereceived', ({ payload }) => (pushes += Number(payload.includes('EmailDelivery')))),
    );
    await page.goto(`${origin}/mail`);
    await enterPassword(page, ann, testPassword);

    /** Kills the node that receives the next call of the method, and returns it. */
    async function killAt(method: string, act: () => Promise<void>): Promise<ClusterNode> {
      const counts = () => Promise.all(cluster.nodes.map((node) => callsOf(node, method)));
      const before = await counts();
      let isHeld = false;
      await page.route('**/jmap/api', async (route) => {
        if (!isHeld && route.request().postData()!.includes(`"${method}"`)) {
          isHeld = true;
          relay.hold();
        }
        await route.continue();
      });
      let serving: ClusterNode | undefined;
      const isServed = async (): Promise<boolean> => {
        const now = await counts();
        serving = cluster.nodes.find((_, at) => now[at]! > before[at]!);
        return serving !== undefined;
      };
      await Promise.all([act(), until(`a node runs ${method}`, isServed, waitMsMax, 5).then(() => serving!.kill())]);
      relay.release();
      await page.unrouteAll({ behavior: 'wait' });
      return serving!;
    }

    async function restart(node: ClusterNode): Promise<void> {
      await node.start();
      await cluster.waitSettled();
    }

    const sent: string[] = [];
    async function sendThroughKill(text: string): Promise<ClusterNode> {
      const killed = await killAt('EmailSubmission/set', () => press(page, 'Send'));
      await page.getByText('Message sent.').waitFor();
      sent.push(text);
      await expectTexts(jmapOf(bob), 'inbox', sent);
      await expectTexts(jmapOf(ann), 'sent', sent);
      await expectTexts(jmapOf(ann), 'drafts', []);
      await until('the outside server has it', () => remote.mails.length >= sent.length, 2 * waitMsMax);
      return killed;
    }

    const recipients = `${bob}, cy@example.net`;
    await write(page, recipients, 'Held for Undo', 'A first line');
    await expectTexts(jmapOf(ann), 'drafts', ['A first line']);
    await composer(page).getByText('Saved', { exact: true }).waitFor();
    const first = await killAt('Email/set', () => page.keyboard.type(', a second'));
    await page.keyboard.type(' and a third.');
    const whole = 'A first line, a second and a third.';
    await expectTexts(jmapOf(ann), 'drafts', [whole]);
    match(await body(page).innerText(), /^A first line, a second and a third\./);
    await restart(first);
    await restart(await sendThroughKill(whole));

    await jmapOf(ann).call('Preferences/set', { update: { undoSendSeconds: 0 } });
    await page.reload();
    await write(page, recipients, 'Sent at once', 'Without a hold.');
    const last = await sendThroughKill('Without a hold.');

    const [client, pushesBefore] = [new SmtpClient({ port: ports.smtp }), pushes];
    await client.hello();
    await deliver(client, { from: 'eve@example.net', to: [ann] }, Buffer.from('Subject: Pushed\r\n\r\nHello\r\n'));
    await client.quit();
    await page.getByText('Pushed').waitFor();
    await until('the socket has pushed', () => pushes > pushesBefore, waitMsMax);

    // A node that returns must not deliver what it had in hand.
    await restart(last);
    await expectTexts(jmapOf(bob), 'inbox', sent);
    deepEqual(
      remote.mails.map(({ wire }) => /^Subject: (.*)\r$/m.exec(String(wire))?.[1]),
      ['Held for Undo', 'Sent at once'],
    );
    ok(String(remote.mails[0]!.wire).includes(whole));
  },
);

void test('the outbox with several tabs', requiresTool('chromium'), async (t) => runWithTabs(t, await startWorld(t)));
