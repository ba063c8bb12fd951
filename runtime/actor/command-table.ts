/**
 * Defines an actor as a table from the kind of a command or query to its handler. To add one, add a row and a function.
 *
 * The compiler checks each handler against the answer that `protocol.ts` declares for it.
 */
import type { Continue } from './actor.ts';
import { refused } from '../base/errors.ts';

interface Kinded {
  readonly kind: string;
}

type AnswerOf<Answers, Kind> = Kind extends keyof Answers ? Answers[Kind] : never;

/** `Context` is a `Turn` for commands, a `View` for queries. */
export type CommandTable<Context, Message extends Kinded, Answers> = {
  readonly [Kind in Message['kind']]: (
    context: Context,
    message: Message & { readonly kind: Kind },
  ) => AnswerOf<Answers, Kind> | Continue<Message>;
};

/** @throws {OperationError} `unknownCommand`: a newer node asks for what this one has not learned yet */
export function runCommand<Context, Message extends Kinded, Answers>(
  table: CommandTable<Context, Message, Answers>,
  context: Context,
  message: Message,
): unknown {
  const rows: Readonly<Record<string, unknown>> = table;
  const run = Object.hasOwn(rows, message.kind) ? rows[message.kind] : undefined;
  if (run === undefined) {
    throw refused(
      'unknownCommand',
      `This node does not support "${message.kind}". It may run an older version than the node that sent the request.`,
    );
  }
  return (run as (context: Context, message: Message) => unknown)(context, message);
}
