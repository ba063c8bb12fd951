/** The first half of the backup drill: a cluster is backed up under load, and one of its nodes is killed meanwhile. */
import { join } from 'node:path';
import { ClusterLoad } from '../cluster/cluster-load.ts';
import { SendRecords } from '../cluster/sending.ts';
import { Child, nodeProgram } from '../harness/child.ts';
import type { ClusterNode } from '../harness/process-cluster-node.ts';
import type { ProcessCluster } from '../harness/process-cluster.ts';
import { addAccount, testPassword } from '../harness/process-mailboxes.ts';
import { until } from '../harness/wait.ts';
import { MailMaker } from '../mails.ts';
import { SeededRandom } from '../seeded-random.ts';
import {
  accounts,
  domain,
  imapSession,
  listMailboxes,
  remoteDomain,
  sender,
  submit,
  untilDelivered,
} from './clients.ts';
import type { BackupDrillOptions } from './options.ts';
import type { DrillTarget } from './target.ts';
import type { RestoreEvidence } from './verdict.ts';

export interface Stage {
  readonly options: BackupDrillOptions;
  readonly directory: string;
  readonly target: DrillTarget;
  /** Nothing listens there until the cluster is restored, so outbound messages stay in the queue. */
  readonly sinkPort: number;
  readonly progress: (line: string) => void;
}

export interface Original extends Omit<RestoreEvidence, 'restored'> {
  readonly maker: MailMaker;
  readonly token: string;
  readonly dkimKeys: readonly { readonly selector: string }[];
  readonly uidValidities: readonly number[];
}

export const queuedRecipients: readonly string[] = Array.from({ length: 5 }, (_, n) => `queued${n}@${remoteDomain}`);

const acceptedMin = 200;
/** The backup of those messages then takes some seconds, so that the kill falls into it. */
const backupRate = '2M';
const waitMsMax = 180_000;

export async function backUpUnderLoad(stage: Stage, cluster: ProcessCluster): Promise<Original> {
  const { options, progress } = stage;
  const [first, victim, third] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];
  const { token, dkimKeys } = await provision(first, stage.sinkPort);
  const books = new SendRecords();
  const maker = new MailMaker(options.seed, new Map(accounts.map((address) => [address, address])), domain);
  const load = new ClusterLoad({
    endpoints: () => cluster.nodes.map(({ id, smtpPort }) => ({ node: id, port: smtpPort })),
    sessions: 4,
    thinkMs: 40,
    maker,
    books,
    chance: new SeededRandom(options.seed),
    onAccepted: () => undefined,
  });
  try {
    await until('enough messages are accepted', () => books.takenBy.size >= acceptedMin, waitMsMax);
    const flagging = ['UID STORE 1:9 +FLAGS.SILENT (\\Seen)', 'UID STORE 5:14 +FLAGS.SILENT (\\Flagged Drill)'];
    const uidValidities = await Promise.all(accounts.map((address) => imapSession(third, address, flagging)));
    const before = await listMailboxes(first);
    const owed = [...books.ledger.entries].filter(({ outcome }) => outcome === 'accepted');
    progress(`backing up ${owed.length} messages through ${first.id}, and killing ${victim.id} meanwhile`);
    await backUp(stage, first, victim);
    await load.finish();
    if (load.wrongCount > 0)
      throw new Error(`The cluster answered wrongly during the backup: ${load.wrong.join('; ')}`);
    await untilDelivered([first, third]);
    return { owed, before, original: await listMailboxes(first), maker, token, dkimKeys, uidValidities };
  } finally {
    load.abandon();
  }
}

async function provision(node: ClusterNode, sinkPort: number): Promise<Pick<Original, 'token' | 'dkimKeys'>> {
  const { life } = node;
  await node.ask(['domain', 'add', domain]);
  await Promise.all([...accounts, sender].map((address) => addAccount(life, address)));
  await life.admin('settings-set', { key: `routes.${remoteDomain}`, value: `127.0.0.1:${sinkPort}` });
  // A queue that the restore failed to hold would then be sent at once.
  await life.admin('settings-set', { key: 'queue.retry', value: '1s' });
  const { token } = await node.ask<{ token: string }>(['token', 'create', sender, '--scope', 'submit']);
  await submit(node, testPassword, queuedRecipients);
  return { token, dkimKeys: (await life.admin<Original['dkimKeys']>('dkim-list', { domain }))! };
}

async function backUp({ options, directory, target }: Stage, through: ClusterNode, victim: ClusterNode): Promise<void> {
  const words = [
    'backup',
    'create',
    '--to',
    ...target.words,
    '--rate',
    backupRate,
    '--progress',
    '--data',
    through.dir,
  ];
  const backup = new Child(nodeProgram(), [options.program, ...words], join(directory, 'backup.log'));
  await backup.ready('the backup reads data', () => backup.lastLines.includes('MiB read'), waitMsMax);
  await victim.kill();
  if (backup.ended !== undefined)
    throw new Error(`The backup ended before ${victim.id} was killed:\n${backup.lastLines}`);
  await until('the backup ends', () => backup.ended !== undefined, waitMsMax);
  if (backup.ended !== 'exit code 0') throw new Error(`The backup failed:\n${backup.lastLines}`);
}
