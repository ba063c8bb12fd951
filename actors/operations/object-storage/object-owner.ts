/**
 * Decides whether a generation of the cluster may be sharing its objects with a copy of itself. `ownership.ts` explains the evidence.
 *
 *     ['state']            the `State`
 *     ['session', id]      the latest heartbeat of one run of a node
 *     ['node', id]         the fingerprint of its data directory
 */
import type { ActorKind, Turn, View } from '../../../runtime/actor/actor.ts';
import { type CommandTable, runCommand } from '../../../runtime/actor/command-table.ts';
import { type Heartbeat, objectOwner, type OwnerProtocol, type Verdict } from './protocol.ts';

interface State {
  /** The highest number of any known heartbeat. */
  readonly number: number;
  /** Stays set until a claim, because the foreign heartbeat may be deleted. */
  readonly isShared: boolean;
  /** The nodes that may run on copied directories. */
  readonly moved: readonly string[];
}

const stateOf = (view: View): State => view.get<State>(['state']) ?? { number: 0, isShared: false, moved: [] };

function isForeign(view: View, { session, number, nonce }: Heartbeat): boolean {
  const latest = view.get<Omit<Heartbeat, 'session'>>(['session', session]);
  // A clone of a running process continues the same session, and may reach the same number.
  return latest === undefined || number > latest.number || (number === latest.number && nonce !== latest.nonce);
}

function verdictOf(view: View, seen: readonly Heartbeat[]): Verdict {
  const { isShared, moved } = stateOf(view);
  const foreign = seen.filter((heartbeat) => isForeign(view, heartbeat)).map(({ session }) => session);
  if (isShared || foreign.length > 0) return { doubt: 'shared', foreign };
  return { doubt: moved.length > 0 ? 'moved' : null, foreign };
}

const commands: CommandTable<Turn, OwnerProtocol['command'], OwnerProtocol['answers']> = {
  register(turn, { node, fingerprint, mayBeCopy, session, nonce, seen }) {
    const state = stateOf(turn);
    const isShared = verdictOf(turn, seen).doubt === 'shared';
    const before = turn.get<string>(['node', node]);
    const isDoubtful = state.number === 0 ? mayBeCopy : state.moved.length > 0;
    const hasMoved = before === undefined ? isDoubtful : before !== fingerprint || state.moved.includes(node);
    // A node that is still in its directory proves that this cluster is the original.
    const moved = hasMoved ? [...new Set([...state.moved, node])] : [];
    const number = state.number + 1;
    if (before !== fingerprint) turn.put(['node', node], fingerprint);
    turn.put(['session', session], { number, nonce });
    turn.put(['state'], { number, isShared, moved } satisfies State);
    return { number, doubt: verdictOf(turn, []).doubt };
  },
  claim(turn, { seen }) {
    for (const { session, number, nonce } of seen) {
      if (isForeign(turn, { session, number, nonce })) turn.put(['session', session], { number, nonce });
    }
    const number = Math.max(stateOf(turn).number, ...seen.map((heartbeat) => heartbeat.number));
    turn.put(['state'], { number, isShared: false, moved: [] } satisfies State);
    return {};
  },
};

const queries: CommandTable<View, OwnerProtocol['query'], OwnerProtocol['answers']> = {
  verdict: (view, { seen }) => verdictOf(view, seen),
};

export const objectOwnerKind: ActorKind<OwnerProtocol> = {
  kind: objectOwner.kind,
  rowVersion: 1,
  // Without heartbeats, a copy would take this cluster for stopped.
  runsOnFullDisk: () => true,
  command: (turn, command) => runCommand(commands, turn, command),
  query: (view, query) => runCommand(queries, view, query),
};
