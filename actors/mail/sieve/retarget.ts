/**
 * Replaces the addresses to which a script sends mail, and keeps every other byte.
 *
 * It covers `redirect`, `notify`, folders under `Shared/ADDRESS`, and variables that hold such a target. It leaves the tests on a
 * message, and an address that the script puts together from parts.
 */
import { addressList } from '../address-list.ts';
import type { SendTarget } from './actions.ts';
import type { Token } from './lexer.ts';
import { textOf } from './octets.ts';
import { type Call, type CommandCall, parse } from './parser.ts';
import { ScriptError } from './script-error.ts';

type Kind = SendTarget['kind'];

/** Returns the address unchanged to keep it. */
export type Retarget = (address: string, kind: Kind) => string;

const kindsOfCalls = new Map<string, Kind>([
  ['redirect', 'redirect'],
  ['notify', 'notify'],
  ['fileinto', 'fileinto'],
  // It guards a `fileinto`, so both must name the same folder.
  ['mailboxexists', 'fileinto'],
]);

/** A script with a syntax error sends nothing, and is returned unchanged. */
export function retargetScript(source: string, retarget: Retarget): string {
  const bytes = Buffer.from(source);
  const offsetOf = sourceOffsets(bytes);
  let result = '';
  let copied = 0;
  for (const [token, kind] of [...targetStrings(callsOf(source))].sort(([a], [b]) => a.from - b.from)) {
    const before = textOf(token.text);
    const after = retargetString(before, kind, retarget);
    if (after === before) continue;
    result += `${bytes.toString('utf8', copied, offsetOf(token.from))}"${after.replace(/["\\]/g, '\\$&')}"`;
    copied = offsetOf(token.to);
  }
  return copied === 0 ? source : result + bytes.toString('utf8', copied);
}

/** Converts the lexer's offsets, in rising order, to those of the source with its byte order mark and CRLF. */
function sourceOffsets(bytes: Buffer): (offset: number) => number {
  let at = bytes.toString('utf8', 0, 3) === '\ufeff' ? 3 : 0;
  let counted = 0;
  return (offset) => {
    for (; counted < offset; counted++) at += bytes[at] === 0x0d && bytes[at + 1] === 0x0a ? 2 : 1;
    return at;
  };
}

function callsOf(source: string): Call[] {
  const withNested = (call: Call & Partial<CommandCall>): Call[] => [
    call,
    ...[...call.tests, ...(call.block ?? [])].flatMap(withNested),
  ];
  try {
    return parse(source).flatMap(withNested);
  } catch (error) {
    if (error instanceof ScriptError) return [];
    throw error;
  }
}

/** @param index negative, because positional arguments come last */
function stringsOf(call: Call, index: number): readonly Token[] {
  const argument = call.arguments.at(index);
  return argument !== undefined && 'strings' in argument ? argument.strings : [];
}

function targetStrings(calls: readonly Call[]): Map<Token, Kind> {
  const found = new Map<Token, Kind>();
  const assignments = Map.groupBy(
    calls.filter(({ name }) => name === 'set'),
    (call) => stringsOf(call, -2)[0]?.text.toLowerCase() ?? '',
  );
  const addValues = (variable: string): void => {
    const name = variable.toLowerCase();
    for (const value of assignments.get(name)?.flatMap((call) => stringsOf(call, -1)) ?? [])
      found.set(
        value,
        /^mailto:/i.test(value.text) ? 'notify' : /^shared\//i.test(value.text) ? 'fileinto' : 'redirect',
      );
    assignments.delete(name);
  };

  for (const call of calls) {
    const kind = kindsOfCalls.get(call.name);
    if (kind !== undefined) for (const token of stringsOf(call, -1)) found.set(token, kind);
    // Another script can send mail to a global variable (RFC 6609 §3.4).
    if (call.name === 'global') for (const { text } of stringsOf(call, -1)) addValues(text);
  }
  for (const name of assignments.keys()) if (name.startsWith('global.')) addValues(name);

  // The map grows during the loop.
  for (const [{ text }, kind] of found) {
    if (kind === 'fileinto' && !/^(?:shared\/)?\$\{/i.test(text)) continue;
    for (const [, name] of text.matchAll(/\$\{([\w.]+)\}/g)) addValues(name!);
  }
  return found;
}

/** @param text the argument of the command that `kind` names */
export function retargetString(text: string, kind: Kind, retarget: Retarget): string {
  if (kind === 'redirect') return retargetMailbox(text, kind, retarget);
  if (kind === 'notify') {
    return text.replace(/(?<=^mailto:)[^?]+|(?<=[?&](?:to|cc)=)[^&]+/gi, (list) =>
      list
        .split(/(,|%2c)/i)
        .map((each) => retargetEncoded(each, retarget))
        .join(''),
    );
  }
  return text.replace(/(?<=^shared\/)[^/]+/i, (owner) =>
    retarget(owner.replaceAll('\\', '/'), kind).replaceAll('/', '\\'),
  );
}

/** A replaced address loses its display name, which no action uses. */
function retargetMailbox(text: string, kind: Kind, retarget: Retarget): string {
  const [address, ...others] = addressList(text) ?? [];
  if (address === undefined || others.length > 0) return text;
  const changed = retarget(address, kind);
  return changed === address ? text : changed;
}

/** RFC 6068 §2. */
function retargetEncoded(encoded: string, retarget: Retarget): string {
  const text = encoded.replace(/(?:%[\da-f]{2})+/gi, (run) => Buffer.from(run.replaceAll('%', ''), 'hex').toString());
  const changed = retargetMailbox(text, 'notify', retarget);
  return changed === text ? encoded : changed.replace(/[^\w@+${}]+/g, encodeURIComponent);
}
