/** Checks `ringpost` commands against the program's own parser, without running them. */
import { Readable } from 'node:stream';
import { parseOptions } from '../../actors/operations/sendmail/options.ts';
import type { CliIo } from '../../runtime/cli/io.ts';
import { buildProgram, CommandLineError } from '../../runtime/cli/program.ts';
import { commandRows } from '../compatibility/surface/command-line.ts';

/** A shell word with its quoted parts, a comment, or an operator. A redirection ends the arguments, like the other operators. */
const shellToken = /#.*|\d?[<>]|[|&;()\n]|(?:'[^']*'|"[^"]*"|[^\s|&;()<>'"])+/g;
const operator = /^(?:#|\d?[<>]|[|&;()\n])/;
const beforeProgram = /^(?:npx|sudo|exec|[A-Z_]+=.*)$/;

/** Returns the arguments of each call of `ringpost` in a line of shell. */
export function ringpostCallsIn(shell: string): string[][] {
  const commands: string[][] = [[]];
  for (const token of shell
    .replaceAll('\\\n', ' ')
    .replace(/\bsudo -u \S+/, 'sudo')
    .match(shellToken) ?? []) {
    if (operator.test(token)) commands.push([]);
    else commands.at(-1)?.push(token.replaceAll(/'([^']*)'|"([^"]*)"/g, '$1$2'));
  }
  return commands.flatMap((words) => {
    const at = words.findIndex((word) => !beforeProgram.test(word));
    return /^(?:.*\bbin\/)?ringpost(?:-runtime)?(?:\.mjs)?$/.test(words[at] ?? '') ? [words.slice(at + 1)] : [];
  });
}

/** Returns the parser's complaint about the arguments, or null. */
export async function usageErrorOf(words: readonly string[]): Promise<CommandLineError | null> {
  // It has a parser of its own, which throws for a wrong option.
  if (words[0] === 'sendmail' && words[1] !== '--help') {
    parseOptions(words.slice(1));
    return null;
  }
  const io: CliIo = {
    out: () => Promise.resolve(),
    err: () => undefined,
    stdin: Readable.from([]),
    isErrTerminal: false,
    isInTerminal: false,
    environment: {},
  };
  const program = buildProgram({ rows: commandRows, nouns: new Map(), version: '0', io, run: () => Promise.resolve() });
  try {
    await program.parse(words);
    return null;
  } catch (error) {
    if (!(error instanceof CommandLineError)) throw error;
    return error.isWrongUsage ? error : null;
  }
}

/** Whether the parser met a command or flag that does not exist. Prose may leave out arguments, but not invent names. */
export function isUnknownName(error: CommandLineError): boolean {
  return error.isUnknownWord || (error.cause as { code: string }).code === 'commander.unknownOption';
}
