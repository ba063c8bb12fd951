/** The actor that lists the removed mailboxes by domain and address. */
import type { ActorKind, Turn, View } from '../../../runtime/actor/actor.ts';
import { type CommandTable, runCommand } from '../../../runtime/actor/command-table.ts';
import { domainOfAddress } from '../../mail/address.ts';
import { removedMailboxes, type RemovedMailboxesProtocol as Protocol } from './protocol.ts';

const pageMax = 200;

const entryKey = (address: string, mailboxId: string): string[] => ['e', domainOfAddress(address), address, mailboxId];

const commands: CommandTable<Turn, Protocol['command'], Protocol['answers']> = {
  add(turn, { address, mailboxId }) {
    turn.put(entryKey(address, mailboxId), true);
    return {};
  },
  remove(turn, { address, mailboxId }) {
    turn.delete(entryKey(address, mailboxId));
    return {};
  },
};

const queries: CommandTable<View, Protocol['query'], Protocol['answers']> = {
  page(view, { address, domain, after }) {
    const ofDomain = domain == null ? ['e'] : ['e', domain];
    const prefix = address == null ? ofDomain : ['e', domainOfAddress(address), address];
    const from = after === null ? prefix : entryKey(after.address, after.mailboxId);

    const rows = view.range({ prefix, from, limit: pageMax });
    const entries = rows.map(({ key }) => ({ address: String(key[2]), mailboxId: String(key[3]) }));
    return { entries, next: rows.length < pageMax ? null : entries.at(-1)! };
  },
};

export const removedMailboxesKind: ActorKind<Protocol> = {
  kind: removedMailboxes.kind,
  rowVersion: 1,
  runsOnFullDisk: () => true,
  command: (turn, command) => runCommand(commands, turn, command),
  query: (view, query) => runCommand(queries, view, query),
  notice: (turn, notice) => void runCommand(commands, turn, notice),
};
