/** A cluster behind a real HAProxy that runs the output of `ringpost config haproxy`, and senders that never retry. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { answersTcp } from '../../bench/peers/bare.ts';
import { Child } from '../../drill/harness/child.ts';
import { ProcessCluster } from '../../drill/harness/process-cluster.ts';
import { expectDone } from '../../drill/harness/process-command.ts';
import { addAccount } from '../../drill/harness/process-mailboxes.ts';
import { steadyPort } from '../../drill/harness/process-ports.ts';
import { formatAnswer, isReply } from '../../drill/harness/smtp-answers.ts';
import { SmtpClient } from '../../drill/harness/smtp-client.ts';
import { deliver } from '../../drill/harness/smtp-delivery.ts';
import { findTool } from '../../drill/harness/tools.ts';
import { pause } from '../../drill/harness/wait.ts';
import { systemClock } from '../../runtime/base/clock.ts';
import { ann, atEnd, fewShards, tempDir } from '../support/process-place.ts';

export const waitMsMax = 60_000;
const furtherServices = ['submissions', 'imap', 'imaps', 'pop3', 'pop3s', 'managesieve', 'https'] as const;
const allServices = ['smtp', 'submission', ...furtherServices] as const;
export type ServiceName = (typeof allServices)[number];

export interface Balanced {
  readonly cluster: ProcessCluster;
  readonly ports: Readonly<Record<ServiceName, number>>;
  readonly config: string;
  /** Everything that HAProxy has logged. */
  log(): string;
}

/** @param setsOf by node; a node that turns `https.listen` off here keeps it off */
export async function startBalanced(
  t: TestContext,
  sets: readonly string[],
  setsOf: Readonly<Record<string, readonly string[]>> = {},
): Promise<Balanced> {
  const directory = tempDir(t);
  const common = ['smtp.threads=1', 'imap.allowClearAuth=true', `dns.servers=127.0.0.1:${await steadyPort()}`, ...sets];
  const cluster = await ProcessCluster.lay({
    nodes: 3,
    shards: fewShards,
    directory,
    proxies: false,
    listeners: furtherServices,
    sets: common,
    setsOf,
  });
  atEnd(t, () => cluster.close());
  for (const node of cluster.nodes) {
    const portOf = (name: ServiceName): number =>
      name === 'smtp' ? node.smtpPort : name === 'submission' ? node.submissionPort : node.portOf(name);
    node.moreSets = allServices
      .filter((name) => setsOf[node.id]?.includes(`${name}.listen=off`) !== true)
      .map((name) => {
        const listener = { address: `127.0.0.1:${portOf(name)}`, proxyProtocol: true, trusted: ['127.0.0.0/30'] };
        return `${name}.listen=${JSON.stringify([listener])}`;
      });
  }
  await cluster.form();
  const n1 = cluster.node('n1');
  await n1.life.admin('domain-add', { domain: 'example.org', policy: {} });
  await addAccount(n1.life, ann);

  const ports = {} as Record<ServiceName, number>;
  for (const name of allServices) ports[name] = await steadyPort();
  const portWords = allServices.flatMap((name) => ['--port', `${name}=${ports[name]}`]);
  const printed = await n1.cli(['config', 'haproxy', '--bind', '127.0.0.1', ...portWords]);
  const config = expectDone(printed, 'config haproxy').toString('utf8');
  const [configPath, logPath] = [join(directory, 'haproxy.cfg'), join(directory, 'haproxy.log')];
  writeFileSync(configPath, config);
  const haproxy = new Child(findTool('haproxy') ?? 'haproxy', ['-db', '-f', configPath], logPath);
  atEnd(t, () => haproxy.kill());
  await haproxy.ready('HAProxy listens', () => answersTcp(ports.https), waitMsMax);
  return { cluster, ports, config, log: () => readFileSync(logPath, 'utf8') };
}

export interface Attempt {
  /** Also the subject: the client's address and a number. */
  readonly id: string;
  readonly startMs: number;
  readonly endMs: number;
  /** Null if the message was accepted. */
  readonly failure: string | null;
}

/** Four clients with addresses of their own, each with a new connection for each message. */
export class Senders {
  readonly attempts: Attempt[] = [];
  readonly #loops: readonly Promise<void>[];
  #isStopped = false;

  constructor(port: number, silenceMsMax: number) {
    this.#loops = [1, 2, 3, 4].map(async (host) => {
      const localAddress = `127.0.9.${host}`;
      for (let count = 0; !this.#isStopped; count++) {
        const [id, startMs] = [`${localAddress}-${count}`, systemClock.monotonicMs()];
        const failure = await send(new SmtpClient({ port, localAddress, silenceMsMax }), id);
        this.attempts.push({ id, startMs, endMs: systemClock.monotonicMs(), failure });
        await pause(50);
      }
    });
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
  }
}

async function send(client: SmtpClient, subject: string): Promise<string | null> {
  try {
    const hello = await client.hello();
    if (!isReply(hello, 250)) return `greeting: ${formatAnswer(hello)}`;
    const message = Buffer.from(`From: eve@example.net\r\nSubject: ${subject}\r\n\r\nHello\r\n`);
    const { outcome, step, answer } = await deliver(client, { from: 'eve@example.net', to: [ann] }, message);
    return outcome === 'accepted' ? null : `${step}: ${formatAnswer(answer)}`;
  } finally {
    await client.quit();
  }
}
