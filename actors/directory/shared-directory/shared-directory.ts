/** The actor that lists the shared mailboxes. It stores account ids, so a rename needs no change here. */
import type { ActorKind, Turn, View } from '../../../runtime/actor/actor.ts';
import { type CommandTable, runCommand } from '../../../runtime/actor/command-table.ts';
import { sharedDirectory, type SharedDirectoryProtocol as Protocol } from './protocol.ts';

const pageMax = 500;
const entryKey = (accountId: string): readonly string[] => ['m', accountId];

const commands: CommandTable<Turn, Protocol['command'], Protocol['answers']> = {
  add(turn, { accountId }) {
    turn.put(entryKey(accountId), true);
    return {};
  },
  remove(turn, { accountId }) {
    turn.delete(entryKey(accountId));
    return {};
  },
};

const queries: CommandTable<View, Protocol['query'], Protocol['answers']> = {
  has: (view, { accountId }) => view.get(entryKey(accountId)) !== undefined,
  page(view, { after }) {
    const rows = view.range({ prefix: ['m'], ...(after === null ? {} : { from: entryKey(after) }), limit: pageMax });
    return rows.map(({ key }) => String(key[1]));
  },
};

export const sharedDirectoryKind: ActorKind<Protocol> = {
  kind: sharedDirectory.kind,
  rowVersion: 1,
  runsOnFullDisk: (command) => command === 'remove',
  command: (turn, command) => runCommand(commands, turn, command),
  query: (view, query) => runCommand(queries, view, query),
};
