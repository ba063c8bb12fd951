/**
 * The built-in actor kind through which a backup reaches each shard. It exists for routing and for the output gate.
 *
 * Unlike other actors, it appends its own entries (`shard-cut.ts`), because any entry of the shard can end a cut. Its turns
 * therefore have no changes and no deduplication record. Each command is safe to repeat, or fails the attempt.
 */
import type { ChangePage, ChangeRequest, RowPage } from '../../backup/source.ts';
import type { ReadableStore } from '../../store/layered-store.ts';
import type { ActorKind } from '../actor.ts';
import { rowDamaged } from '../codes.ts';
import { decodeIfIntact } from '../damaged-rows.ts';
import { runtimeRowVersion } from '../turn.ts';
import { markOf } from './changed-keys.ts';
import { badCutRequest, cutBusy, cutInterrupted, cutInUse, cutLost } from './codes.ts';
import { CutReader } from './cut-reader.ts';
import type { CutState } from './cut-rows.ts';
import {
  type Attempt,
  type Claimed,
  cutActors,
  type CutCommand,
  type CutProtocol,
  type CutQuery,
  type ShardChanges,
} from './protocol.ts';
import type { ReferenceIndex } from './reference-index.ts';
import type { ShardCut } from './shard-cut.ts';

export interface CutActorOptions {
  readonly store: ReadableStore;
  readonly kinds: readonly ActorKind[];
  readonly index: ReferenceIndex;
  /** @throws {OperationError} `notLeader` */
  readonly cutOf: (actorKey: string) => ShardCut;
}

export function cutActor(options: CutActorOptions): ActorKind<CutProtocol> {
  return {
    kind: cutActors.kind,
    rowVersion: runtimeRowVersion,
    // A node with a full disk is worth backing up, and the state is one small row.
    runsOnFullDisk: () => true,
    // So is a cluster that has lost a region.
    needsOnlyMajority: () => true,
    command(turn, command) {
      const cut = options.cutOf(turn.key);
      if (command.kind === 'claim') return claim(cut, command, turn.nowMs);
      advance(cut, command);
      return null;
    },
    query(view, query) {
      if (query.kind === 'probe') return null;
      const cut = options.cutOf(view.key);
      if (query.kind === 'read') return read(cut, query, options);
      if (query.kind === 'changes') return changes(cut, query);
      if (query.kind === 'readChanges') return readChanges(cut, query, options);
      requirePhase(cut, cut.state, query.cutId, ['open', 'released']);
      cut.renew();
      return null;
    },
  };
}

function claim(cut: ShardCut, { cutId, replaces }: CutCommand & { kind: 'claim' }, nowMs: number): Claimed {
  const { state } = cut;
  if (state.phase !== 'over') {
    if (state.cutId !== cutId && state.cutId !== replaces) {
      // An unfinished attempt may belong to a job that is gone. It completes or expires within seconds.
      throw cut.isPaused ? cutInterrupted(cut.shard.shard) : cutInUse(state.cutId);
    }
    if (state.cutId === cutId && !cut.isPaused) return { attempt: state.attempt, isComplete: true };
  }
  // The time keeps the numbers increasing even if this shard loses its state in a quorum recovery.
  const attempt = Math.max(state.attempt + 1, nowMs);
  cut.write({ cutId, attempt, phase: 'prepared' });
  return { attempt, isComplete: false };
}

function advance(cut: ShardCut, command: Exclude<CutCommand, { kind: 'claim' }>): void {
  const { state } = cut;
  const { cutId } = command;
  switch (command.kind) {
    case 'prepare':
      if (command.attempt > state.attempt) return cut.write({ cutId, attempt: command.attempt, phase: 'prepared' });
      return step(cut, command, 'prepared', 'prepared');
    case 'mark':
      return step(cut, command, 'prepared', 'marked');
    case 'resume':
      return step(cut, command, 'marked', 'open');
    case 'abort':
      if (state.attempt === command.attempt && state.phase !== 'over') cut.end('interrupted');
      return;
    case 'release':
      requirePhase(cut, state, cutId, ['open', 'released']);
      if (state.phase === 'open') cut.write({ ...state, phase: 'released' });
      return;
    case 'end':
      if (state.cutId === cutId && state.phase !== 'over') cut.end('ended');
      return;
    default:
      throw badCutRequest('kind');
  }
}

/** Moves an attempt to its next phase, unless it is there already. */
function step(cut: ShardCut, { attempt }: Attempt, from: CutState['phase'], to: CutState['phase']): void {
  const { state } = cut;
  if (state.attempt !== attempt || (state.phase !== from && state.phase !== to)) throw cutInterrupted(cut.shard.shard);
  if (state.phase !== to) cut.write({ ...state, phase: to });
}

function requirePhase(cut: ShardCut, state: CutState, cutId: string, phases: readonly CutState['phase'][]): void {
  if (state.cutId === cutId && phases.includes(state.phase)) return;
  throw cutLost(cut.shard.shard, (state.cutId === cutId ? state.reason : undefined) ?? 'ended');
}

function changes(cut: ShardCut, { cutId, since }: CutQuery & { kind: 'changes' }): ShardChanges {
  requirePhase(cut, cut.state, cutId, ['open']);
  const mark = markOf(cut.state);
  const keys = since === null ? null : cut.changedKeys.between(since, mark);
  return { mark, sections: keys && (['rows', 'references'] as const).filter((section) => keys[section].length > 0) };
}

function readChanges(cut: ShardCut, request: ChangeRequest, options: CutActorOptions): ChangePage | null {
  const reader = readerOf(cut, request.cutId, options);
  const keys = cut.changedKeys.between(request.since, markOf(cut.state));
  return keys && reader.changes(keys[request.section], request.offset);
}

function readerOf(cut: ShardCut, cutId: string, { store, kinds }: CutActorOptions): CutReader {
  const { shard, rows, state } = cut;
  requirePhase(cut, state, cutId, ['open']);
  // The page comes from committed rows, so the committed state says whether their before-images are complete.
  const row = store.get(rows.stateKey);
  const committed = row && decodeIfIntact<CutState>(row, () => undefined);
  if (row !== undefined && committed === undefined) throw rowDamaged(undefined);
  if (committed?.attempt !== state.attempt || committed.isIncomplete === true) throw cutBusy(shard.shard);
  return new CutReader({ store, shard, rows, kinds, attempt: state.attempt });
}

function read(
  cut: ShardCut,
  { cutId, section, cursor }: CutQuery & { kind: 'read' },
  options: CutActorOptions,
): RowPage {
  const reader = readerOf(cut, cutId, options);
  if (section === 'rows') return reader.rows(cursor);
  const prefixes = options.index.prefixesOf(cut);
  return prefixes === undefined ? { rows: [], corrupt: [], next: cursor ?? '' } : reader.references(cursor, prefixes);
}
