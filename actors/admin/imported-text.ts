/** Reads the text file of an import command, which has the argument `<file>` and the option `--encoding`. */
import type { Cli } from '../../runtime/cli/cli-row.ts';
import { wrongUsage } from '../../runtime/cli/codes.ts';
import type { Input } from '../../runtime/cli/input.ts';
import { readWhole, sourceName } from '../../runtime/cli/lines.ts';
import { decodeText } from '../../runtime/cli/text-encoding.ts';

const fileBytesMax = 256 * 1024 * 1024;

/** @throws {OperationError} `badFile`, `wrongUsage` */
export async function readImportedLines(cli: Cli, input: Input): Promise<string[]> {
  return (await readText(cli, input)).split(/\r{0,2}\n|\r/);
}

async function readText(cli: Cli, input: Input): Promise<string> {
  const path = input.argument('file');
  const bytes = await readWhole(path, cli.io, fileBytesMax);
  const encoding = input.option('encoding');
  if (encoding === null) {
    return decodeText(bytes, sourceName(path), 'save it as UTF-8, or name its encoding: --encoding windows-1252.');
  }
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    throw wrongUsage(`Cannot read ${sourceName(path)} as "${encoding}". Name its encoding, such as windows-1252.`);
  }
}
