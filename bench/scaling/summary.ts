/** The figures of one measured cluster that the tables, the verdicts and the chart share. */
import { median, spread } from '../measure/medians.ts';
import type { NodeRound } from '../scenarios/node-costs.ts';
import type { MeasuredCluster } from './measure.ts';
import { fitRoles, type Roles } from './roles.ts';

export interface ScalingSummary {
  readonly mailsPerSecond: number;
  /** CPU per message of all nodes together. */
  readonly cpuUsPerMail: number;
  readonly cpuSpread: number;
  /** The part of `cpuUsPerMail` that the idle cluster would have used in the time of a round. */
  readonly idleUsPerMail: number;
  /** The part of `cpuUsPerMail` that the core threads used. */
  readonly coreUsPerMail: number;
  /** The mean of the nodes. */
  readonly entriesPerCommit: number;
  /** CPU per message in each role, of all threads and of the core thread. */
  readonly roleUs: Roles;
  readonly roleCoreUs: Roles;
  /** Projection: messages per second if each node has one core of its own. */
  readonly projectedPerSecondPerCore: number;
  /** Projection: messages per second at which the core threads are saturated, however many cores a node has. */
  readonly projectedPerSecondMax: number;
}

export function summaryOf({ nodes, idleCores, rounds, roleSamples }: MeasuredCluster): ScalingSummary {
  const sumOf = (pick: (node: NodeRound) => number): number =>
    median(rounds.map((round) => round.nodes.reduce((sum, node) => sum + pick(node), 0)));
  const costs = rounds.map(({ serverCpuUsPerMail }) => serverCpuUsPerMail);
  const cpuUsPerMail = median(costs);
  const coreUsPerMail = sumOf((node) => node.coreUsPerMail);
  return {
    mailsPerSecond: median(rounds.map((round) => round.mailsPerSecond)),
    cpuUsPerMail,
    cpuSpread: spread(costs),
    idleUsPerMail:
      idleCores *
      nodes *
      median(rounds.map((round) => 1e6 / round.mailsPerSecond + (round.settleMs * 1000) / round.mails)),
    coreUsPerMail,
    entriesPerCommit: sumOf((node) => node.entriesPerCommit) / nodes,
    roleUs: fitRoles(roleSamples, 'cpuUsPerMail'),
    roleCoreUs: fitRoles(roleSamples, 'coreUsPerMail'),
    projectedPerSecondPerCore: (nodes * 1e6) / cpuUsPerMail,
    projectedPerSecondMax: (nodes * 1e6) / coreUsPerMail,
  };
}
