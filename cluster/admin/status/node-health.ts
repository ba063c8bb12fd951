/** What only a node knows about itself: how it answers a peer's status, and how that answer is validated. */
import type { NodeId } from '../../../runtime/base/ids.ts';
import { clusterPort, type NodeProblem } from '../../../runtime/node/cluster-port.ts';
import type { CoreTarget } from '../../../runtime/threads/core-target.ts';
import { type ConnectFailure, isFailureCause } from '../../mesh/contact.ts';
import type { StandbyReport } from '../../standby/standby-report.ts';
import { clusterApi } from '../api.ts';
import { linksOf } from './connectivity.ts';
import type { NodeHealth, NodeLinks, SpaceReport, TransferReport } from './report.ts';

/** Adds `clusterApi.nodeHealth` to the target of this node alone. */
export function withNodeHealth(local: CoreTarget): CoreTarget {
  return {
    ...local,
    inspect: (name, argument) =>
      name === clusterApi.nodeHealth.name ? ownHealth(local) : local.inspect(name, argument),
  };
}

async function ownHealth(local: CoreTarget): Promise<NodeHealth> {
  const [problems, { self, groups, peers, standby, transfer, space }] = await Promise.all([
    clusterPort.nodeProblems.call(local),
    clusterApi.report.call(local),
  ]);
  return {
    problems,
    unfit: messageOf(self.unfitReason, self.unfitFix),
    mesh: messageOf(self.meshProblem, self.meshFix),
    damagedShards: groups.filter(({ damagedFrom }) => damagedFrom !== null).map(({ shard }) => shard),
    unreachable: peers.filter(({ status }) => status !== 'alive').map(({ id }) => id),
    links: linksOf(peers),
    ...(standby === undefined ? {} : { standby }),
    ...(transfer === undefined ? {} : { transfer }),
    ...(space === undefined ? {} : { space }),
  };
}

function messageOf(text: unknown, fix: unknown): NodeHealth['unfit'] {
  if (typeof text !== 'string') return null;
  return typeof fix === 'string' ? { text, fix } : { text };
}

export const fieldsOf = (value: unknown): Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : {};

const isProblem = (value: unknown): value is NodeProblem =>
  ['code', 'what', 'cure'].every((name) => typeof fieldsOf(value)[name] === 'string');

/** Returns null for a malformed answer. Unknown fields and problem codes of a newer release are accepted. */
export function parseNodeHealth(value: unknown): NodeHealth | null {
  const { problems, unfit, mesh, damagedShards, unreachable, links, standby, transfer, space } = fieldsOf(value);
  if (!Array.isArray(problems) || !problems.every(isProblem)) return null;
  if (!Array.isArray(damagedShards) || !damagedShards.every((shard) => Number.isSafeInteger(shard))) return null;
  if (!Array.isArray(unreachable) || !unreachable.every((node) => typeof node === 'string')) return null;
  return {
    problems: problems.map(({ code, what, cure }) => ({ code, what, cure })),
    unfit: messageOf(fieldsOf(unfit)['text'], fieldsOf(unfit)['fix']),
    mesh: messageOf(fieldsOf(mesh)['text'], fieldsOf(mesh)['fix']),
    damagedShards: damagedShards as number[],
    unreachable: unreachable as NodeId[],
    ...parseLinks(links),
    ...(isStandbyReport(standby) ? { standby } : {}),
    ...(isTransferReport(transfer) ? { transfer } : {}),
    ...(isSpaceReport(space) ? { space } : {}),
  };
}

function parseLinks(value: unknown): { readonly links?: NodeLinks } {
  const { reached, contacts } = fieldsOf(value);
  if (!Array.isArray(reached) || !Array.isArray(contacts)) return {};

  const parsed = contacts.map(fieldsOf).map(({ node, isRunning, outbound, inbound }) => ({
    node: node as NodeId,
    isRunning: isRunning === true,
    outbound: parseFailure(outbound),
    inbound: parseFailure(inbound),
  }));
  return { links: { reached: reached as NodeId[], contacts: parsed } };
}

/** A cause of a newer release counts as `failed`. */
function parseFailure(value: unknown): ConnectFailure | null {
  const { cause, address, detail } = fieldsOf(value);
  if (typeof address !== 'string') return null;
  return {
    cause: isFailureCause(cause) ? cause : 'failed',
    address,
    ...(typeof detail === 'string' ? { detail } : {}),
  };
}

const isSpaceReport = (value: unknown): value is SpaceReport =>
  ['usedBytes', 'roomBytes'].every((name) => Number.isFinite(fieldsOf(value)[name]));

function isTransferReport(value: unknown): value is TransferReport {
  const { bytesPerSecond, referencesPerSecond, bytesPerReference, installing, owed } = fieldsOf(value);
  const areTables = [installing, owed].every((rows) => Array.isArray(rows) && rows.every(Array.isArray));
  return areTables && [bytesPerSecond, referencesPerSecond, bytesPerReference].every(Number.isFinite);
}

function isStandbyReport(value: unknown): value is StandbyReport {
  const { nowMs, points, shards, missingShards, recoveryPointMs, lagEntries, shardsWithNotices } = fieldsOf(value);
  const isTime = (ms: unknown): boolean =>
    ms === null || (typeof ms === 'number' && !Number.isNaN(new Date(ms).getTime()));
  const areNumbers = [nowMs, shards, missingShards, lagEntries, shardsWithNotices].every(Number.isFinite);
  return areNumbers && isTime(recoveryPointMs) && Array.isArray(points) && points.every(isTime);
}
