/** The command line of `npm run sim:counts`. */
import { parseArgs } from 'node:util';
import { shardCountOfNewCluster } from '../../../runtime/node/core.ts';
import { wholeNumber } from '../options.ts';
import type { Load } from './count-work.ts';

export interface CountsOptions {
  readonly loads: readonly Load[];
  readonly showsKinds: boolean;
  readonly updatesBounds: boolean;
}

export const usage = `npm run sim:counts -- [options]

Delivers 10 KiB messages to simulated clusters without faults, and prints the work per message.
For three nodes, a second load shows it by role: edge, leader and follower.

  --nodes 1,3,6,9,25   cluster sizes
  --sessions 50        SMTP sessions per node
  --messages 500       messages per node
  --recipients 100     mailboxes; each message goes to a random one
  --shards ${shardCountOfNewCluster}         shards of each cluster
  --uncached           every RCPT misses the address cache (default: the cache is filled first)
  --seed 1             seed of the delays and recipients
  --kinds              break down rows, frames and mesh messages by kind
  --update-bounds      run the loads that the tests guard, and record their counts in test/sim/counts/bounds.json`;

/** @throws {TypeError} for an unknown option or an invalid value */
export function parseOptions(words: readonly string[]): CountsOptions {
  const text = { type: 'string' } as const;
  const flag = { type: 'boolean', default: false } as const;
  const { values } = parseArgs({
    args: [...words],
    options: {
      nodes: text,
      sessions: text,
      messages: text,
      recipients: text,
      shards: text,
      seed: text,
      uncached: flag,
      kinds: flag,
      'update-bounds': flag,
    },
  });
  const updatesBounds = values['update-bounds'];
  if (updatesBounds && words.length > 1) throw new TypeError('--update-bounds takes no other option.');
  const load = {
    seed: wholeNumber('--seed', values.seed, 0) ?? 1,
    sessionsPerNode: wholeNumber('--sessions', values.sessions, 1) ?? 50,
    messagesPerNode: wholeNumber('--messages', values.messages, 1) ?? 500,
    recipients: wholeNumber('--recipients', values.recipients, 1) ?? 100,
    shards: wholeNumber('--shards', values.shards, 1) ?? shardCountOfNewCluster,
    isUncached: values.uncached,
  };
  const loads = (values.nodes ?? '1,3,6,9,25').split(',').map((size): Load => {
    const nodes = wholeNumber('--nodes', size, 1);
    if (nodes === null) throw new TypeError(`--nodes must be a list such as 1,3,9, not "${values.nodes}".`);
    return { ...load, nodes };
  });
  return { loads, showsKinds: values.kinds, updatesBounds };
}
