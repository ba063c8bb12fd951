/** Stores the failed logins of one client or account in a single row, which a timer deletes when nothing in it still applies. */
import type { ActorKind, Turn, View } from '../../../runtime/actor/actor.ts';
import { type CommandTable, runCommand } from '../../../runtime/actor/command-table.ts';
import {
  type FailureCount,
  type LoginFailuresAnswers,
  type LoginFailuresCommand,
  type LoginFailuresProtocol,
  type LoginFailuresQuery,
  loginFailures,
} from './protocol.ts';
import { skewMsMax, nextCheckMs } from '../../../runtime/base/time-range.ts';

interface Counter {
  readonly count: number;
  readonly untilMs: number;
}

interface KnownClient extends Counter {
  readonly client: string;
  readonly loginMs: number;
}

interface FailuresRow extends Counter {
  /** Most recent login first. */
  readonly clients: readonly KnownClient[];
}

const rowKey = ['f'];
const expiryTimer = 'expire';
const knownClientsMax = 32;
const knownForMs = 30 * 24 * 3_600_000;
/** No caller counts over a longer window. */
const windowMsMax = 15 * 60_000;
const zero: Counter = { count: 0, untilMs: 0 };

const commands: CommandTable<Turn, LoginFailuresCommand, LoginFailuresAnswers> = {
  failed(turn, { client, windowMs }) {
    const row = currentRow(turn);
    const counted = ({ count, untilMs }: Counter): Counter =>
      untilMs > turn.nowMs ? { count: count + 1, untilMs } : { count: 1, untilMs: turn.nowMs + windowMs };
    const clients = row.clients.map((each) => (each.client === client ? { ...each, ...counted(each) } : each));
    save(turn, { ...counted(row), clients });
    return {};
  },

  succeeded(turn, { client }) {
    const { clients } = currentRow(turn);
    // The pair keeps its count: one device with the right password must not let its neighbours guess without limit.
    const known = { ...(clients.find((each) => each.client === client) ?? zero), client, loginMs: turn.nowMs };
    const others = clients.filter((each) => each.client !== client);
    save(turn, { ...zero, clients: [known, ...others].slice(0, knownClientsMax) });
    return {};
  },
};

const queries: CommandTable<View, LoginFailuresQuery, LoginFailuresAnswers> = {
  facts(view, { client }) {
    const row = currentRow(view);
    const current = ({ count, untilMs }: Counter): FailureCount =>
      untilMs > view.nowMs ? { count, leftMs: untilMs - view.nowMs } : { count: 0, leftMs: 0 };
    const known = row.clients.find((each) => each.client === client);
    return {
      all: current(row),
      known: known === undefined ? null : { ...current(known), ageMs: view.nowMs - known.loginMs },
    };
  },
};

export const loginFailuresKind: ActorKind<LoginFailuresProtocol> = {
  kind: loginFailures.kind,
  rowVersion: 1,
  // Logins go on, so their failures must still be counted.
  needsOnlyMajority: () => true,
  command: (turn, command) => runCommand(commands, turn, command),
  query: (view, query) => runCommand(queries, view, query),
  timer: (turn) => save(turn, currentRow(turn)),
  repairTimes(turn) {
    const { clients, ...all } = currentRow(turn);
    const isAhead = ({ untilMs }: Counter): boolean => untilMs > turn.nowMs + windowMsMax + skewMsMax;
    const repaired = <Row extends Counter>(row: Row): Row =>
      isAhead(row) ? { ...row, untilMs: turn.nowMs + windowMsMax } : row;
    if ([all, ...clients].some(isAhead)) save(turn, { ...repaired(all), clients: clients.map(repaired) });
  },
};

function currentRow(view: View): FailuresRow {
  const row = view.get<FailuresRow>(rowKey) ?? { ...zero, clients: [] };
  return { ...row, clients: row.clients.filter(({ loginMs }) => loginMs + knownForMs > view.earliestMs) };
}

function save(turn: Turn, row: FailuresRow): void {
  const expiresMs = Math.max(row.untilMs, ...row.clients.map(({ loginMs }) => loginMs + knownForMs));
  if (expiresMs <= turn.earliestMs) return turn.delete(rowKey);
  turn.put(rowKey, row);
  turn.setTimer(expiryTimer, nextCheckMs(turn, expiresMs));
}
