/** Passes cluster events to the node's log and to its status report. */
import { explained } from '../../runtime/base/errors.ts';
import type { Logger } from '../../runtime/observe/logger.ts';
import type { ClusterEvents } from '../cluster-options.ts';
import type { StatusReporter } from '../admin/status/status-reporter.ts';

type LoggedEvents = Pick<
  ClusterEvents,
  | 'refused'
  | 'undeliverable'
  | 'alive'
  | 'shouldLead'
  | 'diskSlow'
  | 'damage'
  | 'waits'
  | 'led'
  | 'regressed'
  | 'peerDiverged'
>;

export function loggedEvents(
  log: Logger,
  reporting: StatusReporter,
  restoreAdvice = '"ringpost restore" can bring the data back from a backup.',
): LoggedEvents {
  /** The peers that were logged since they were last down. */
  const regressed = new Set<string>();
  const divergedReplicas = new Set<string>();
  return {
    peerDiverged: (peer, shard) => {
      const replica = `${peer} ${shard}`;
      if (divergedReplicas.has(replica)) return;
      divergedReplicas.add(replica);
      const { text } = explained({
        problem: `${peer} has committed entries of shard ${shard} that this leader lacks, so acknowledged data may be missing.`,
        fix: `stop ${peer}, keep its data directory, and run "ringpost backup salvage" there.`,
      });
      log.error({ peer, shard, code: 'commitsLost' }, text);
    },
    regressed: (peer) => {
      if (regressed.has(peer)) return;
      regressed.add(peer);
      log.error(
        { peer, code: 'diskOlder' },
        `${peer} lacks entries that it has acknowledged: its disk is an older copy, or corrupt; sending them again`,
      );
    },
    refused: (from, what, err) => {
      if (!reporting.refusedFrame(from, what)) return;
      log.warn({ peer: from, err }, `rejected malformed data from ${from} (${what})`);
    },
    undeliverable: (err) => log.warn({ err }, 'delayed a notice because its message body cannot be read on this node'),
    alive: (node, isAlive) => {
      log.info({ peer: node, isAlive }, isAlive ? `${node} is up` : `${node} is down, or unreachable from this node`);
      if (!isAlive) regressed.delete(node);
      reporting.alive(node, isAlive);
    },
    shouldLead: (shouldLead, reason, fix) => {
      const message = explained(fix === undefined ? reason : { problem: `${reason}.`, fix });
      log.warn(
        { shouldLead },
        shouldLead ? 'this node can lead shards again' : `this node stopped leading shards: ${message.text}`,
      );
      reporting.unfitReason = shouldLead ? null : message;
    },
    diskSlow: (isSlow) => {
      if (isSlow)
        log.warn(
          { code: 'diskSlow' },
          'the disk is much slower than those of the other nodes; handing over the shards',
        );
      else log.info({}, 'the disk no longer counts as slow; taking the shards back');
    },
    damage: (what, shard, isRepaired) => {
      const { text } = explained(
        isRepaired
          ? `shard ${shard}: ${what}; repairing it from the other nodes`
          : {
              problem: `shard ${shard}: ${what}; no other node can repair it.`,
              fix: `check the disk of this node. ${restoreAdvice}`,
            },
      );
      log.error({ shard }, text);
    },
    waits: (err) => log.info({ err }, 'this node is not registered in the cluster map yet; retrying'),
    led: (shard) => reporting.led(shard),
  };
}
