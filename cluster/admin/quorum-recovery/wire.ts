/**
 * Wire format of the promotion protocol (`cluster/mesh/contract.md`). A division is stored on disk in the same format.
 *
 * The decoders validate every field and throw `frameRefused` otherwise.
 */
import { groupCount } from '../../../runtime/actor/shard.ts';
import { logIndex, type NodeId, term } from '../../../runtime/base/ids.ts';
import type { Position } from '../../raft/protocol.ts';
import { frameRefused } from '../../rpc/codes.ts';
import { FrameFields } from '../../rpc/frame-fields.ts';
import type { Division } from './division.ts';
import { type Holdings, keptKinds } from './holdings.ts';

export const step = { survey: 0, halt: 1, prepare: 2 } as const;

const nodesMax = 1_000;

export function encodeHoldings({ fellows, isHalted, copies }: Holdings): unknown {
  const each = copies.map(({ kept, last, reached, newestMs, isStopped, channels, recoveryPointMs }) => [
    ...[keptKinds.indexOf(kept), last.index, last.term, reached.index, reached.term],
    ...[newestMs, isStopped, channels.letGo, channels.taken],
    // Last and optional: older nodes ignore trailing fields.
    ...(recoveryPointMs === undefined ? [] : [recoveryPointMs]),
  ]);
  return [fellows, isHalted, each];
}

export function decodeHoldings(node: NodeId, value: unknown, shardCount: number): Holdings {
  const fields = new FrameFields(value);
  const fellows = decodeNodes(fields);
  const isHalted = fields.flag('isHalted');
  const copies = ofEachGroup(fields, shardCount).map((copy) => ({
    kept: keptKinds[copy.count('kept', keptKinds.length - 1)]!,
    last: decodePosition(copy),
    reached: decodePosition(copy),
    newestMs: copy.number('newestMs'),
    isStopped: copy.flag('isStopped'),
    channels: { letGo: decodeSequences(copy, shardCount), taken: decodeSequences(copy, shardCount) },
    ...decodeRecoveryPoint(copy.next()),
  }));
  return { node, fellows, isHalted, copies };
}

export function encodeDivision({ survivors, sources, floors }: Division): unknown {
  const each = sources.map(({ node, behind, isEmpty }) => [
    survivors.indexOf(node),
    behind.index,
    behind.term,
    isEmpty,
  ]);
  return [survivors, each, floors];
}

export function decodeDivision(value: unknown, shardCount: number): Division {
  const fields = new FrameFields(value);
  const survivors = decodeNodes(fields);
  const sources = ofEachGroup(fields, shardCount).map((source) => ({
    node: survivors[source.count('source', survivors.length - 1)]!,
    behind: decodePosition(source),
    isEmpty: source.flag('isEmpty'),
  }));
  const floors = fields.list('floors', shardCount).map((each) => decodeSequences(new FrameFields([each]), shardCount));
  return { survivors, sources, floors };
}

export function decodeNodes(fields: FrameFields): readonly NodeId[] {
  return fields.list('nodes', nodesMax).flatMap((each) => new FrameFields([each]).nodeOrNull('node') ?? []);
}

function ofEachGroup(fields: FrameFields, shardCount: number): readonly FrameFields[] {
  const all = fields.list('shards', groupCount(shardCount));
  if (all.length < groupCount(shardCount)) throw frameRefused('the shard list is incomplete');
  return all.map((each) => new FrameFields(each));
}

const decodeRecoveryPoint = (value: unknown): { readonly recoveryPointMs?: number } =>
  value === undefined ? {} : { recoveryPointMs: new FrameFields([value]).number('recoveryPointMs') };

const decodePosition = (fields: FrameFields): Position => ({
  index: logIndex(fields.count('index')),
  term: term(fields.count('term')),
});

const decodeSequences = (fields: FrameFields, shardCount: number): readonly number[] =>
  fields.list('sequences', shardCount).map((each) => new FrameFields([each]).count('sequence'));
