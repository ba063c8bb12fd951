/** The sending drill: every final outcome must reach the receiver of a webhook, despite kills and downtime of the receiver. */
import { systemClock } from '../../runtime/base/clock.ts';
import { inSandbox } from '../cluster/sandbox.ts';
import type { ClusterNode } from '../harness/process-cluster-node.ts';
import { type ProcessCluster, startCluster } from '../harness/process-cluster.ts';
import { addAccount } from '../harness/process-mailboxes.ts';
import { pause, until } from '../harness/wait.ts';
import { SeededRandom } from '../seeded-random.ts';
import { Sink } from '../sink/sink.ts';
import type { SendingOptions } from './options.ts';
import { WebhookReceiver } from './receiver.ts';
import type { SendingResult } from './report.ts';
import {
  ApiTraffic,
  domain,
  localRecipient,
  remoteDomains,
  sender,
  sinkRules,
  suppressedRecipient,
} from './traffic.ts';
import { judgeEvents } from './verdict.ts';

type Progress = (line: string) => void;

interface Stage {
  readonly cluster: ProcessCluster;
  readonly receiver: WebhookReceiver;
  readonly webhookId: string;
  readonly random: SeededRandom;
  readonly progress: Progress;
}

/** A quarter of the recipients bounce, which must not pause the sender. */
const settings = {
  'queue.attemptTimeout': '3s',
  'queue.retry': '1s 1s 2s',
  'queue.delayWarn': 'none',
  'sending.bouncePercentMax': '0',
};
const takeoverMsMax = 60_000;
/** Longer than the third retry of an event. */
const settleMsMax = 120_000;

export function runSendingDrill(options: SendingOptions, progress: Progress): Promise<SendingResult> {
  return inSandbox(options, progress, async (directory) => {
    const receiver = await WebhookReceiver.start();
    const sink = await Sink.start({ rules: sinkRules, onMail: () => undefined });
    let cluster: ProcessCluster | undefined;
    try {
      progress('forming a cluster of 3 nodes');
      cluster = await startCluster({ nodes: 3, directory, proxies: false, spec: { program: options.program } });
      const { token, webhookId } = await prepare(cluster.nodes[0]!, receiver, sink.port);
      const stage = { cluster, receiver, webhookId, random: new SeededRandom(options.seed + 1), progress };
      return await sendThroughFaults(options, stage, new ApiTraffic(cluster.nodes, token));
    } finally {
      await cluster?.close();
      await Promise.all([sink.close(), receiver.close()]);
    }
  });
}

async function prepare(node: ClusterNode, receiver: WebhookReceiver, sinkPort: number) {
  const admin = async <Answer>(name: string, args: object): Promise<Answer> =>
    (await node.life.admin<Answer>(name, args))!;
  await admin('domain-add', { domain, policy: {} });
  for (const address of [sender, localRecipient]) await addAccount(node.life, address);
  const routes = remoteDomains.map((name) => [`routes.${name}`, `127.0.0.1:${sinkPort}`]);
  for (const [key, value] of [...Object.entries(settings), ...routes]) await admin('settings-set', { key, value });
  await node.ask(['suppression', 'add', suppressedRecipient]);
  const add = async (path: string, format: string): Promise<string> => {
    const { id, secret } = await admin<{ id: string; secret: string }>('webhook-add', {
      url: receiver.url(path),
      format,
    });
    receiver.trust(path, secret);
    return id;
  };
  // This one never accepts an event, and must not hold up the others.
  await add('/broken', 'ringpost');
  await add('/ses', 'ses');
  const webhookId = await add('/ringpost', 'ringpost');
  const { token } = await admin<{ token: string }>('token-create', {
    address: sender,
    scope: 'api',
    label: '',
    expiresInMs: null,
  });
  return { token, webhookId };
}

async function sendThroughFaults(options: SendingOptions, stage: Stage, traffic: ApiTraffic): Promise<SendingResult> {
  const { receiver, progress } = stage;
  const failedOnce = new Set<string>();
  // One event in ten fails at its first attempt, so that each kill finds events that wait for a retry.
  receiver.statusOf = ({ path, id }) => {
    if (path === '/broken') return 503;
    if (failedOnce.has(path + id) || !stage.random.isTrue(0.1)) return 204;
    failedOnce.add(path + id);
    return stage.random.pick([500, 500, null]);
  };
  const takeoversMs: number[] = [];
  void traffic.run(options.rate, new SeededRandom(options.seed));
  try {
    for (let round = 1; round <= options.rounds; round++) {
      const killed = await injectFaults(stage);
      const isLast = round === options.rounds;
      // The last messages are delivered while the lease runs out, and the node stays down.
      const stopped = isLast ? pause(2_000).then(() => traffic.stop()) : null;
      takeoversMs.push(await awaitTakeover(stage, killed));
      await (stopped ?? killed.start().then(() => stage.cluster.waitServed({ everyMs: 500 })));
    }
  } finally {
    await traffic.stop();
  }
  progress('all messages sent; waiting for the last events');
  const judge = () => judgeEvents(traffic.recipients, receiver.accepted);
  // What never arrives is reported as missing.
  await until('every outcome has arrived', () => judge().missing === 0, settleMsMax, 250).catch(() => undefined);
  const verdict = judge();
  const idle = traffic.recipients.length === 0 ? ['no message was accepted'] : [];
  return {
    ...verdict,
    seed: options.seed,
    kills: 2 * options.rounds,
    recipients: traffic.recipients.length,
    unverified: receiver.unverified.length,
    takeoverMs: Math.round(Math.max(...takeoversMs)),
    faults: [...idle, ...traffic.failures, ...receiver.unverified, ...verdict.faults],
  };
}

/** Kills the sending node twice: with a restart while the receiver is down, and then without one. Returns the node that is down. */
async function injectFaults(stage: Stage): Promise<ClusterNode> {
  const { cluster, receiver, random, progress } = stage;
  const first = await sendingNode(stage);
  await pause(random.between(1_000, 2_000));
  await receiver.close();
  await pause(random.between(500, 1_500));
  await first.kill();
  await first.start();
  await receiver.open();
  progress(`killed and restarted ${first.id} while the receiver was down`);
  await cluster.waitServed({ everyMs: 500 });
  const second = await sendingNode(stage);
  await second.kill();
  return second;
}

/** Returns the time until another node holds the lease. */
async function awaitTakeover(stage: Stage, killed: ClusterNode): Promise<number> {
  const killedMs = systemClock.monotonicMs();
  const successor = await sendingNode(stage);
  const takeoverMs = systemClock.monotonicMs() - killedMs;
  stage.progress(`killed ${killed.id}; ${successor.id} sends the webhook after ${(takeoverMs / 1_000).toFixed(1)} s`);
  return takeoverMs;
}

/** Waits until a running node holds the lease of the webhook. */
async function sendingNode({ cluster, webhookId: id }: Stage): Promise<ClusterNode> {
  let holder: ClusterNode | undefined;
  const isHeld = async (): Promise<boolean> => {
    const running = cluster.nodes.filter(({ isRunning }) => isRunning);
    // The request fails while its shards elect their leaders.
    const shown = await running[0]!.life.admin<{ node: string | null }>('webhook-show', { id }).catch(() => undefined);
    holder = running.find((node) => node.id === shown?.node);
    return holder !== undefined;
  };
  await until('a running node sends the webhook', isHeld, takeoverMsMax, 250);
  return holder!;
}
