/** The mailboxes of a cluster drill, and the shard of each. */
import { shardOf } from '../../runtime/actor/shard.ts';
import type { ProcessCluster } from '../harness/process-cluster.ts';
import type { ClusterNode } from '../harness/process-cluster-node.ts';
import { expectDone } from '../harness/process-command.ts';
import { addAccount, addAlias } from '../harness/process-mailboxes.ts';
import type { AddressBook } from '../mails.ts';

export const domain = 'drill.example';
/** Of a cluster that was made by `ringpost init`. */
const shardCount = 256;

export interface Addresses {
  readonly book: AddressBook;
  readonly shardOfBox: ReadonlyMap<string, number>;
}

export function boxName(i: number): string {
  return `box${i}@${domain}`;
}

export async function makeAddresses(node: ClusterNode, boxes: number): Promise<Addresses> {
  expectDone(await node.cli(['domain', 'add', domain]), 'domain add');
  const book = new Map<string, string>();
  const shardOfBox = new Map<string, number>();
  for (let i = 0; i < boxes; i++) {
    const box = boxName(i);
    shardOfBox.set(box, shardOf('mailbox', await addAccount(node.life, box), shardCount));
    book.set(box, box);
    if (i % 3 !== 1) continue;
    await addAlias(node.life, `alias${i}@${domain}`, box);
    book.set(`alias${i}@${domain}`, box);
  }
  return { book, shardOfBox };
}

/** Node -> mailboxes that it leads, as one of the nodes sees it. */
export async function ledBoxes(
  cluster: ProcessCluster,
  shardOfBox: Addresses['shardOfBox'],
): Promise<Map<string, string[]>> {
  const led = new Map<string, string[]>();
  const leaderOf = new Map((await cluster.leaders()).map(({ shard, leader }) => [shard, leader]));
  for (const [box, shard] of shardOfBox) {
    const leader = leaderOf.get(shard);
    if (leader != null) led.set(leader, [...(led.get(leader) ?? []), box]);
  }
  return led;
}
