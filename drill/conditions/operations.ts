/** The operator's tasks that must also work under the conditions of the drill. They run in this order. */
import { systemClock } from '../../runtime/base/clock.ts';
import type { SendRecords } from '../cluster/sending.ts';
import type { ProcessCluster } from '../harness/process-cluster.ts';
import type { ClusterNode } from '../harness/process-cluster-node.ts';
import { expectDone } from '../harness/process-command.ts';
import type { ClusterMailMaker } from '../cluster/cluster-mails.ts';
import { boxName } from '../cluster/addresses.ts';
import { noLoad, sendOnce } from './paced-load.ts';

const operationMsMax = 600_000;
const largeMessageBytes = 20 * 1024 * 1024;

export interface OperationContext {
  readonly cluster: ProcessCluster;
  readonly members: readonly ClusterNode[];
  /** The node that joins and leaves. */
  readonly spare: ClusterNode;
  readonly maker: ClusterMailMaker;
  readonly books: SendRecords;
  readonly isLossy: boolean;
}

export interface OperationResult {
  readonly name: string;
  readonly seconds: number;
  readonly error: string | null;
}

const operations: Readonly<Record<string, (context: OperationContext) => Promise<unknown>>> = {
  'cluster status': ({ members }) => command(members[0]!, ['cluster', 'status']),
  'large message': sendLarge,
  drain: ({ members }) => command(members[1]!, ['drain']),
  undrain: ({ members }) => command(members[1]!, ['undrain']),
  join: async ({ cluster, members, spare }) => {
    await cluster.join(spare, members[0]!, cluster.meshAddress(spare, members[0]!));
    await cluster.waitServed({ isAtGoal: true, timeoutMs: operationMsMax, everyMs: 1_000 });
  },
  leave: ({ spare }) => command(spare, ['leave']),
};

export async function runOperations(
  context: OperationContext,
  progress: (line: string) => void,
): Promise<OperationResult[]> {
  const results: OperationResult[] = [];
  for (const [name, run] of Object.entries(operations)) {
    const startMs = systemClock.monotonicMs();
    const error = await run(context).then(
      () => null,
      (thrown: Error) => thrown.message,
    );
    const seconds = Math.round((systemClock.monotonicMs() - startMs) / 100) / 10;
    progress(`${name}: ${error ?? 'done'}, ${seconds} s`);
    results.push({ name, seconds, error });
  }
  return results;
}

async function command(node: ClusterNode, words: readonly string[]): Promise<void> {
  expectDone(await node.cli(words, '', operationMsMax), words.join(' '));
}

/** Sends through two nodes, so that at least one has to forward the message to the leader of the mailbox. */
async function sendLarge({ members, maker, books, isLossy }: OperationContext): Promise<void> {
  // TCP carries only some tens of kilobytes per second over a slow link with loss.
  const text = Buffer.alloc(isLossy ? largeMessageBytes / 32 : largeMessageBytes, `${'x'.repeat(62)}\r\n`);
  const outcome = noLoad();
  for (const { id, smtpPort } of members.slice(0, 2)) {
    const probe = maker.makeProbe(boxName(0));
    const mail = { ...probe, bytes: Buffer.concat([probe.bytes, text]) };
    await sendOnce({ node: id, port: smtpPort }, mail, books, outcome);
  }
  if (outcome.accepted < outcome.sent) throw new Error([...outcome.deferrals.keys()].join('; '));
}
