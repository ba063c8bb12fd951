/** The CPU of real newsletters that arrive one at a time, beside Postfix, rspamd and Dovecot with the same checks. */
import { chownSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { samplesForFullWeight } from '../../actors/inbound/inspect/bayes/scoring.ts';
import { adminCall } from '../../drill/harness/admin-call.ts';
import { processTreeCost, totalCost } from '../../drill/harness/processes.ts';
import { isReply } from '../../drill/harness/smtp-answers.ts';
import { SmtpClient } from '../../drill/harness/smtp-client.ts';
import { deliver, type Delivery } from '../../drill/harness/smtp-delivery.ts';
import { pause } from '../../drill/harness/wait.ts';
import { type CorpusFile, readCorpusFiles } from '../load/corpus-files.ts';
import { benchAddress } from '../load/recipients.ts';
import { type LoadKey, signatureField } from '../load/signed-message.ts';
import { median } from '../measure/medians.ts';
import {
  blockList,
  type TlsSettings,
  clientAddress,
  clientChecks,
  writeCertificate,
} from '../peers/checking-services.ts';
import { servers } from '../peers/peers.ts';
import { mailGid, mailUid } from '../peers/postfix-config.ts';
import { startRspamd } from '../peers/rspamd.ts';
import type { Checkout } from '../scaling/measure.ts';
import { serverLabel } from '../scenarios/servers.ts';
import { BenchUsageError } from '../settings.ts';
import { type Run, runAt, updateIndex } from './run.ts';

interface Receiver {
  readonly label: string;
  readonly smtpPort: number;
  readonly pids: readonly number[];
  /** Does all deferred work, and returns the number of stored messages. */
  finish(): Promise<number>;
}

export interface ReceivingRound {
  /** Per message. It includes `deferredCpuMs`. */
  readonly cpuMs: number;
  readonly deferredCpuMs: number;
  readonly sessionMs: number;
  readonly memoryMib: number;
}

export interface ReceivingCosts {
  readonly label: string;
  readonly rounds: ReceivingRound[];
}

/** Shared by all servers. */
interface Files extends TlsSettings {
  readonly samples: string;
}

const gapMs = 200;

/** Returns the costs of the peers, and then those of each checkout. */
export async function measureReceiving(run: Run, key: LoadKey): Promise<ReceivingCosts[]> {
  const { corpus, mails, rounds } = run.settings;
  const all = readCorpusFiles(corpus);
  const newsletters = all.filter(({ path }) => path.startsWith('hard'));
  if (newsletters.length === 0) throw new BenchUsageError(`--corpus: ${corpus} has no subdirectory hard-ham-1.`);

  run.progress('training the classifiers');
  const files = writeFiles(run.makeDirectory('bare'), all);
  const receivers = [await peers(run, files)];
  for (const checkout of run.checkouts) receivers.push(await ringpost(run, checkout, files));
  for (const receiver of receivers) {
    const { answer, step } = await send(receiver, key, fromSender(newsletters[0]!, key, -1));
    if (step !== 'dot' || !isReply(answer, 550, 554))
      throw new Error(`${receiver.label} does not enforce DMARC: ${JSON.stringify(answer)}`);
  }

  const results = receivers.map(({ label }): ReceivingCosts => ({ label, rounds: [] }));
  for (let round = 0; round < rounds; round++) {
    run.progress(`round ${round + 1} of ${rounds}: receiving ${mails} messages`);
    const messages = Array.from({ length: mails }, (_, at) => {
      const bytes = fromSender(newsletters[at % newsletters.length]!, key, round * mails + at);
      return Buffer.concat([signatureField(bytes, key), bytes]);
    });
    const costs = await runRound(receivers, key, messages, (round + 1) * mails);
    for (const [at, cost] of costs.entries()) results[at]!.rounds.push(cost);
  }
  return results;
}

/** The servers take turns message by message, so that a change in the machine's speed affects all. */
async function runRound(
  receivers: readonly Receiver[],
  key: LoadKey,
  messages: readonly Buffer[],
  expected: number,
): Promise<ReceivingRound[]> {
  const costOf = ({ pids }: Receiver) => totalCost(pids.map(processTreeCost));
  const before = receivers.map(costOf);
  const sessionsMs = receivers.map((): number[] => []);
  for (const bytes of messages) {
    for (const [at, receiver] of receivers.entries()) {
      const gap = pause(gapMs / receivers.length);
      const startMs = performance.now();
      const { outcome, answer } = await send(receiver, key, bytes);
      if (outcome !== 'accepted') throw new Error(`${receiver.label} refused a message: ${JSON.stringify(answer)}`);
      sessionsMs[at]!.push(performance.now() - startMs);
      await gap;
    }
  }

  return await Promise.all(
    receivers.map(async (receiver, at) => {
      const loaded = costOf(receiver);
      const stored = await receiver.finish();
      if (stored !== expected) throw new Error(`${receiver.label} has stored ${stored} of ${expected} messages.`);
      const { cpuMs } = costOf(receiver);
      return {
        cpuMs: (cpuMs - before[at]!.cpuMs) / messages.length,
        deferredCpuMs: (cpuMs - loaded.cpuMs) / messages.length,
        sessionMs: median(sessionsMs[at]!),
        memoryMib: loaded.rssAnonBytes / 2 ** 20,
      };
    }),
  );
}

async function send({ smtpPort: port, label }: Receiver, { domain }: LoadKey, bytes: Buffer): Promise<Delivery> {
  const client = new SmtpClient({ port, localAddress: clientAddress });
  try {
    await client.hello(domain);
    if (!isReply(await client.startTls(), 220)) throw new Error(`${label} refused STARTTLS.`);
    await client.ask(`EHLO ${domain}`);
    return await deliver(client, { from: `sender@${domain}`, to: [benchAddress(0)] }, bytes);
  } finally {
    await client.quit();
  }
}

/** Replaces From and Message-ID. It also breaks long lines and drops bare CRs, which a server may change before it verifies. */
function fromSender({ bytes }: CorpusFile, { domain }: LoadKey, number: number): Buffer {
  const text = Buffer.from(bytes)
    .toString('latin1')
    .replace(/\r(?!\n)/g, '');
  const end = text.indexOf('\r\n\r\n') + 2;
  const header = text.slice(0, end).replace(/^(?:from|message-id):.*\r\n(?:[ \t].*\r\n)*/gim, '');
  const body = text.slice(end).replace(/.{1,990}/g, (line) => (line.length < 990 ? line : `${line}\r\n`));
  return Buffer.from(`From: sender@${domain}\r\nMessage-ID: <${number}@${domain}>\r\n${header}${body}\r\n`, 'latin1');
}

function writeFiles(directory: string, corpus: readonly CorpusFile[]): Files {
  for (const [kind, prefix] of Object.entries({ ham: 'easy', spam: 'spam' })) {
    mkdirSync(join(directory, kind));
    // Some are duplicates, which do not count.
    const samples = corpus.filter(({ path }) => path.startsWith(prefix)).slice(0, samplesForFullWeight + 20);
    for (const [at, { bytes }] of samples.entries()) writeFileSync(join(directory, kind, `${at}.eml`), bytes);
  }
  return { samples: directory, ...writeCertificate(directory) };
}

async function ringpost(run: Run, checkout: Checkout, files: Files): Promise<Receiver> {
  const server = await run.startNode(checkout, files.ringpostSets);
  const dataDir = dirname(server.socketPath!);
  const settings = { 'inbound.enforce': 'true', 'spam.dnsbl': blockList, 'inbound.messagesPerMinuteMax': '100000' };
  for (const [key, value] of Object.entries(settings))
    await adminCall(server.socketPath!, 'settings-set', { key, value });
  for (const kind of ['ham', 'spam'])
    await runAt(checkout, dataDir, ['spam', 'train', kind, join(files.samples, kind)]);
  await server.settle();
  return {
    label: checkout.version,
    smtpPort: server.smtpPort,
    pids: server.rootPids,
    finish: () => updateIndex(checkout, dataDir),
  };
}

async function peers(run: Run, files: Files): Promise<Receiver> {
  const rspamd = await startRspamd(run.makeDirectory('bare'), files.samples);
  run.atEnd(() => rspamd.child.stop());

  const maildir = run.makeDirectory('dovecot');
  chownSync(maildir, mailUid, mailGid);
  const dataDir = run.makeDirectory('dovecot');
  const dovecot = await servers.dovecot({ dataDir, accounts: 1, sets: [], hasImap: true, hasLmtp: true, maildir });
  run.atEnd(() => dovecot.stop());

  const postfixSettings = [
    ...clientChecks,
    `smtpd_milters = unix:${rspamd.socketPath}`,
    `virtual_transport = lmtp:unix:${dataDir}/run/lmtp`,
    ...files.postfixSettings,
  ];
  const postfix = await servers.postfix({
    dataDir: run.makeDirectory('postfix'),
    accounts: 1,
    sets: [],
    postfixSettings,
  });
  run.atEnd(() => postfix.stop());
  return {
    label: `${serverLabel(postfix)}, rspamd ${rspamd.version}, ${serverLabel(dovecot)}`,
    smtpPort: postfix.smtpPort,
    pids: [...postfix.rootPids, rspamd.child.pid, ...dovecot.rootPids],
    async finish() {
      await postfix.settle();
      rspamd.requireChecks();
      return readdirSync(join(maildir, 'new')).length;
    },
  };
}
