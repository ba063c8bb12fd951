/** Stores the cluster's keys for objects, one row each. They are ordinary rows, so they are replicated and travel in backups. */
import type { ActorKind, Turn, View } from '../../../runtime/actor/actor.ts';
import { refused } from '../../../runtime/base/errors.ts';
import type { ObjectKey } from '../../../runtime/objects/tier/objects.ts';
import { type CommandTable, runCommand } from '../../../runtime/actor/command-table.ts';
import {
  objectKeys,
  type ObjectKeysAnswers,
  type ObjectKeysCommand,
  type ObjectKeysProtocol,
  type ObjectKeysQuery,
} from './protocol.ts';

/** A key is made for each value that `objects.url` has had in each generation. */
const keysMax = 1_000;

function requireNode({ principal }: View): void {
  if (principal.kind !== 'node') throw refused('objectKeysDenied', 'Only a node may use the keys for objects.');
}

const keysOf = (view: View): ObjectKey[] =>
  view.range<ObjectKey>({ prefix: ['k'], limit: keysMax + 1 }).map(({ value }) => value);

const commands: CommandTable<Turn, ObjectKeysCommand, ObjectKeysAnswers> = {
  add(turn, { keys }) {
    requireNode(turn);
    for (const { id, secret, url, generation } of keys) {
      if (turn.get(['k', id]) === undefined) turn.put(['k', id], { id, secret, url, generation } satisfies ObjectKey);
    }
    if (keysOf(turn).length <= keysMax) return {};
    throw refused('tooManyObjectKeys', {
      problem: `A cluster can have at most ${keysMax} keys for objects, and each new value of objects.url needs one.`,
      fix: 'set objects.url to a value that it had before.',
    });
  },
};

const queries: CommandTable<View, ObjectKeysQuery, ObjectKeysAnswers> = {
  keys(view) {
    requireNode(view);
    return keysOf(view);
  },
};

export const objectKeysKind: ActorKind<ObjectKeysProtocol> = {
  kind: objectKeys.kind,
  rowVersion: 1,
  // Moving mail to object storage frees space.
  runsOnFullDisk: (command) => command === 'add',
  command: (turn, command) => runCommand(commands, turn, command),
  query: (view, query) => runCommand(queries, view, query),
};
