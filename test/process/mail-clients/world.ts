/** What the tests of all mail programs share: a cluster of three nodes, accounts, and mails to put there. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { writeCertificate } from '../../support/process-certificate.ts';
import { type LeaderRow, startCluster } from '../../../drill/harness/process-cluster.ts';
import type { ClusterNode } from '../../../drill/harness/process-cluster-node.ts';
import { type CliResult, expectDone, runCommand } from '../../../drill/harness/process-command.ts';
import { addAccount, testPassword } from '../../../drill/harness/process-mailboxes.ts';
import { atEnd, tempDir } from '../../support/process-place.ts';

export interface ClientWorld {
  readonly nodes: readonly [ClusterNode, ClusterNode, ClusterNode];
  readonly directory: string;
  /** Of all nodes, for `localhost`: programs check it as they would anywhere. */
  readonly certificatePath: string;
  leaders(): Promise<readonly LeaderRow[]>;
  /** Settles when all nodes are there, and each shard has a leader. */
  served(): Promise<unknown>;
}

export async function clientWorld(t: TestContext): Promise<ClientWorld> {
  const directory = tempDir(t);
  const [certificatePath, keyPath] = await writeCertificate(join(directory, 'tls'), 'localhost');
  const sets = [`tls.certificate=${certificatePath}`, `tls.key=${keyPath}`, 'imap.allowClearAuth=true'];
  const cluster = await startCluster({
    nodes: 3,
    directory,
    proxies: false,
    listeners: ['imap', 'imaps', 'pop3s'],
    sets,
  });
  atEnd(t, () => cluster.close());
  const nodes = cluster.nodes as unknown as ClientWorld['nodes'];
  expectDone(await nodes[0].cli(['domain', 'add', 'example.org']), 'domain add');
  return {
    nodes,
    directory,
    certificatePath,
    leaders: () => cluster.leaders(),
    served: () => cluster.waitServed(),
  };
}

/** An account of its own for a program, with so many mails in its INBOX. */
export async function account(world: ClientWorld, name: string, mails: number): Promise<string> {
  const address = `${name}@example.org`;
  await addAccount(world.nodes[0].life, address);
  if (mails > 0) await put(world, address, 1, mails);
  return address;
}

/** Mails with the subjects `mail <from>` and on. */
export async function put(world: ClientWorld, address: string, from: number, count: number): Promise<void> {
  const path = join(world.directory, `${address}-${from}.mbox`);
  const mails = Array.from(
    { length: count },
    (_, i) => `From bob@example.net Thu Dec 17 10:00:00 2026\n${mailOf(from + i)}\n`,
  );
  writeFileSync(path, mails.join(''));
  expectDone(await world.nodes[0].cli(['mailbox', 'import', address, path]), 'mailbox import');
}

export const mailOf = (n: number): string =>
  `From: Bob <bob@example.net>\nTo: Ann <ann@example.org>\nDate: Thu, 17 Dec 2026 10:00:00 +0000\nSubject: mail ${n}\n` +
  `Message-ID: <${n}@example.net>\n\nThis is mail ${n}.\n.\n`;

/** Runs a mail program; what it asks for on its standard input or terminal, it does not get. */
export const runClient = (
  program: string,
  words: readonly string[],
  input = '',
  timeoutMs = 120_000,
): Promise<CliResult> =>
  runCommand(program, words, input, { timeoutMs, environment: { TERM: 'xterm', LC_ALL: 'C.UTF-8' } });

export { testPassword };
