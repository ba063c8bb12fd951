/** What happens in the cluster, as a node's log and its report are told. */
import type { Logger } from '../../runtime/observe/logger.ts';
import type { ClusterEvents } from '../cluster.ts';
import type { StatusReporter } from '../admin/status/status-reporter.ts';

type ToldEvents = Pick<
  ClusterEvents,
  'refused' | 'undeliverable' | 'alive' | 'shouldLead' | 'damage' | 'waits' | 'led'
>;

export function toldEvents(log: Logger, reporting: StatusReporter): ToldEvents {
  return {
    refused: (from, what, err) => {
      if (!reporting.refusedFrame(from, what)) return;
      log.warn({ peer: from, err }, `${from} sent ${what} that cannot be; nothing of it was taken`);
    },
    undeliverable: (err) => log.warn({ err }, 'a notice waits: a body of it cannot be read here'),
    alive: (node, isAlive) => {
      log.info({ peer: node, isAlive }, isAlive ? `${node} answers` : `${node} does not answer`);
      reporting.alive(node, isAlive);
    },
    shouldLead: (shouldLead, reason) => {
      log.warn({ shouldLead }, shouldLead ? 'this node may lead again' : `this node leads nothing: ${reason}`);
      reporting.unfitReason = shouldLead ? null : reason;
    },
    damage: (what, shard, isRepaired) => {
      const cure = isRepaired
        ? 'it is repaired from the other nodes'
        : 'no other node can repair it. Cure: look at the disk of this node; a backup may have what is lost';
      log.error({ shard }, `shard ${shard}: ${what}; ${cure}`);
    },
    waits: (err) => log.info({ err }, 'this node is not in the map yet, and tries again'),
    led: (shard) => reporting.led(shard),
  };
}
