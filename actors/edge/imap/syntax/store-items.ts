/** The arguments of STORE (RFC 9051 §6.4.6, RFC 7162 §3.1.3). */
import type { ArgumentReader } from './argument-reader.ts';
import { BadSyntax, shown } from '../../../mail/bad-syntax.ts';

export interface StoreRequest {
  readonly mode: 'add' | 'remove' | 'replace';
  readonly isSilent: boolean;
  /** As the client wrote them. */
  readonly flags: readonly string[];
  /** UNCHANGEDSINCE; null for always. */
  readonly unchangedSince: number | null;
}

const item = /^([+-]?)FLAGS(\.SILENT)?$/;
const modes = { '+': 'add', '-': 'remove', '': 'replace' } as const;

/** Reads what stands behind the sequence set and its space, to the end. @throws {BadSyntax} */
export function parseStore(reader: ArgumentReader): StoreRequest {
  const unchangedSince = reader.isNext('(') ? readUnchangedSince(reader) : null;
  const name = reader.keyword();
  const found = item.exec(name);
  if (found === null)
    throw new BadSyntax(`Unknown STORE item ${shown(name)}; expected FLAGS, +FLAGS or -FLAGS, optionally with .SILENT`);
  reader.space();
  const flags = reader.isNext('(') ? reader.flagList() : readBareFlags(reader);
  reader.end();
  return { mode: modes[found[1] as keyof typeof modes], isSilent: found[2] !== undefined, flags, unchangedSince };
}

function readUnchangedSince(reader: ArgumentReader): number | null {
  const [since] = reader.listOf(() => {
    const name = reader.keyword();
    if (name !== 'UNCHANGEDSINCE')
      throw new BadSyntax(`Unknown STORE modifier ${shown(name)}; expected UNCHANGEDSINCE`);
    reader.space();
    return reader.modSeq();
  }, true);
  reader.space();
  return since ?? null;
}

/** RFC 9051 §9 store-att-flags: the parentheses may be left out. */
function readBareFlags(reader: ArgumentReader): readonly string[] {
  const flags = [reader.flag()];
  while (reader.take(' ')) flags.push(reader.flag());
  return flags;
}
