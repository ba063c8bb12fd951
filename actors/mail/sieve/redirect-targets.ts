/** Finds the targets of a script's `redirect` commands without running it. */
import { mailboxAddress } from './extensions/base.ts';
import { textOf } from './octets.ts';
import { type CommandCall, parse } from './parser.ts';
import { compileSieve } from './script.ts';
import { compileString } from './strings.ts';

export interface RedirectTarget {
  /** The address, or the string as it is written if it has variables. */
  readonly text: string;
  readonly hasVariables: boolean;
}

/** Returns each target once, whatever its conditions. A script that does not compile has none. */
export function redirectTargets(source: string): readonly RedirectTarget[] {
  const { script } = compileSieve(source);
  if (script === null) return [];
  const targets = new Map<string, RedirectTarget>();
  const visit = ({ name, arguments: given, block }: CommandCall): void => {
    for (const call of block ?? []) visit(call);
    if (name !== 'redirect') return;
    for (const token of given.flatMap((argument) => ('strings' in argument ? argument.strings : []))) {
      const { source: octets, expand } = compileString(token, script.extensions);
      const text = expand === null ? mailboxAddress(octets) : textOf(octets);
      targets.set(text, { text, hasVariables: expand !== null });
    }
  };
  for (const call of parse(source)) visit(call);
  return [...targets.values()];
}
