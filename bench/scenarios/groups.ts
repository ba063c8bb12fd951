/** `groups`: time and memory of one post to a group of --accounts members, half of them outside, compared with a tenth of that. */
import { adminCall } from '../../drill/harness/admin-call.ts';
import { SmtpClient } from '../../drill/harness/smtp-client.ts';
import { deliver } from '../../drill/harness/smtp-delivery.ts';
import { until } from '../../drill/harness/wait.ts';
import { Sink } from '../../drill/sink/sink.ts';
import { benchAddress, benchAddresses, benchDomain, benchPassword } from '../load/recipients.ts';
import { outboundRecipients } from '../peers/outbound.ts';
import type { RunningServer } from '../peers/server.ts';
import type { Verdict } from '../report.ts';
import type { Settings } from '../settings.ts';
import type { Scenario } from './scenario.ts';
import { costOf, serverLabel, withServer } from './servers.ts';

interface Measured {
  readonly server: string;
  readonly members: number;
  readonly acceptedMs: number;
  readonly deliveredMs: number;
  readonly cpuMs: number;
  readonly beforeBytes: number;
  readonly peakBytes: number;
}

const address = `all@${benchDomain}`;
const factor = 10;
/** Of the growth that counts as linear. */
const tolerance = 1.5;
const mebibyte = 1024 * 1024;
const postMsMax = 3_600_000;

async function createGroup(socketPath: string, members: readonly string[]): Promise<void> {
  await adminCall(socketPath, 'group-create', { address, posting: 'anyone' });
  for (let from = 0; from < members.length; from += 500)
    await adminCall(socketPath, 'group-change-members', { address, add: members.slice(from, from + 500) });
}

async function hasMail(socketPath: string, member: string): Promise<boolean> {
  const text = await adminCall(socketPath, 'mailbox-list', { address: member, folder: null, after: null, limit: 2 });
  return (JSON.parse(text) as { readonly messages: readonly unknown[] }).messages.length === 1;
}

async function post(server: RunningServer, local: readonly string[], arrived: () => number): Promise<Measured> {
  const { socketPath = '' } = server;
  const from = benchAddress(0);
  const client = new SmtpClient({ port: server.outbound!.port });
  await client.hello();
  await client.ask(`AUTH PLAIN ${Buffer.from(`\0${from}\0${benchPassword}`).toString('base64')}`);
  await server.settle();
  const text = `From: ${from}\r\nTo: ${address}\r\nSubject: News\r\n\r\n${`${'x'.repeat(76)}\r\n`.repeat(130)}`;
  const before = costOf(server);
  const startMs = performance.now();
  const { outcome, answer } = await deliver(client, { from, to: [address] }, Buffer.from(text));
  const acceptedMs = performance.now() - startMs;
  await client.quit();
  if (outcome !== 'accepted') throw new Error(`The post was not accepted: ${JSON.stringify(answer)}`);
  let peakBytes = 0;
  const last = local.toSorted().at(-1)!;
  const isDelivered = async (): Promise<boolean> => {
    peakBytes = Math.max(peakBytes, costOf(server).rssAnonBytes);
    return arrived() >= local.length && (await hasMail(socketPath, last));
  };
  await until('every member has the post', isDelivered, postMsMax, 50);
  const deliveredMs = performance.now() - startMs;
  const cpuMs = costOf(server).cpuMs - before.cpuMs;
  await server.settle();
  if (arrived() !== local.length) throw new Error(`${arrived()} copies arrived for ${local.length} outside members.`);
  for (let at = 1; at < local.length; at += Math.ceil(local.length / 200))
    if (!(await hasMail(socketPath, local[at]!))) throw new Error(`${local[at]} does not have exactly one copy.`);
  const [members, beforeBytes] = [2 * local.length, before.rssAnonBytes];
  return { server: serverLabel(server), members, acceptedMs, deliveredMs, cpuMs, beforeBytes, peakBytes };
}

async function measure(settings: Settings, members: number, progress: (text: string) => void): Promise<Measured> {
  const half = Math.ceil(members / 2);
  let arrived = 0;
  const sink = await Sink.start({ onMail: ({ to }) => void (arrived += to.length) });
  const outbound = { routes: new Map(), relay: `127.0.0.1:${sink.port}` };
  const run = async (server: RunningServer): Promise<Measured> => {
    const local = benchAddresses(half);
    await createGroup(server.socketPath!, [...local, ...outboundRecipients(half, 10)]);
    progress(`posting to ${2 * half} members`);
    return post(server, local, () => arrived);
  };
  progress(`creating ${half} accounts and their group`);
  try {
    return await withServer({ ...settings, nodes: [1] }, 'ringpost', half, run, { outbound });
  } finally {
    await sink.close();
  }
}

export const groups: Scenario = {
  what: 'time and memory of one post to --accounts members, half of them outside, and to a tenth of them',
  defaults: { sessions: [], sizesKib: [], modes: [] },
  async run(settings, progress) {
    const small = await measure(settings, Math.ceil(settings.accounts / factor), progress);
    const large = await measure(settings, settings.accounts, progress);
    const verdict = (what: string, field: Exclude<keyof Measured, 'server'>): Verdict => {
      const ratio = large[field] / small[field];
      const text = `${what}: ${ratio.toFixed(1)} times for ${factor} times the members (at most ${factor * tolerance})`;
      return { holds: ratio <= factor * tolerance, text };
    };
    const heads = ['members', 'ms to 250', 's to the last copy', 'CPU s', 'MiB before', 'peak MiB'];
    const rows = [small, large].map((each) => [
      each.members,
      each.acceptedMs,
      each.deliveredMs / 1_000,
      each.cpuMs / 1_000,
      each.beforeBytes / mebibyte,
      each.peakBytes / mebibyte,
    ]);
    return {
      servers: [large.server],
      tables: [{ title: 'one post of 10 KiB to a plain group', heads, rows }],
      verdicts: [verdict('time', 'deliveredMs'), verdict('CPU', 'cpuMs'), verdict('peak memory', 'peakBytes')],
      data: { small, large },
    };
  },
};
