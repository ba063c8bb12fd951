/** The commands that read and change the scripts of the account that is logged in. */
import { isUtf8 } from 'node:buffer';
import { type OperationError, problemOf } from '../../../runtime/base/errors.ts';
import { checkScript, ScriptStore } from '../../delivery/filter/script-store.ts';
import { limits } from '../../mail/sieve/limits.ts';
import { scriptLimits } from '../../user-data/mailbox/protocol.ts';
import type { Command } from './dialogue.ts';
import { literal, statusLine, string } from './responses.ts';

const timeoutMs = 30_000;
const done = statusLine('OK', 'Done.');
export const scriptTooLarge = statusLine(
  'NO',
  `A script may have at most ${limits.scriptBytes} bytes.`,
  'QUOTA/MAXSIZE',
);

/** RFC 5804 §1.3. */
const responseCodes: Readonly<Record<string, string>> = {
  noSuchScript: 'NONEXISTENT',
  scriptActive: 'ACTIVE',
  scriptExists: 'ALREADYEXISTS',
  tooManyScripts: 'QUOTA/MAXSCRIPTS',
  featureOff: 'TRYLATER',
};

/** Omits the fix, which is written for an operator. Script editors find the faulty line by the words "line N:". */
export function refusalLine({ code, transient, data }: OperationError): string {
  return statusLine('NO', problemOf(data), responseCodes[code] ?? (transient ? 'TRYLATER' : undefined));
}

/** @param respond gets the arguments, and returns the response unless that is a plain OK */
function scriptCommand(
  usage: readonly string[],
  respond: (store: ScriptStore, first: Buffer, second: Buffer) => Promise<string | void> | string,
): Command {
  return {
    state: 'authenticated',
    usage,
    async run(dialogue, words) {
      const [first = Buffer.alloc(0), second = Buffer.alloc(0)] = words.map(({ bytes }) => bytes);
      if (words.some(({ bytes }, index) => usage[index] !== 'script' && !isUtf8(bytes))) {
        return dialogue.write(statusLine('NO', 'A script name must be UTF-8.'));
      }
      const { facts, principal } = dialogue.account!;
      const store = new ScriptStore(dialogue.edge.core, facts.mailboxId, { principal, timeoutMs });
      dialogue.write((await respond(store, first, second)) ?? done);
    },
  };
}

export const scriptCommands: Readonly<Record<string, Command>> = {
  CHECKSCRIPT: scriptCommand(['script'], (_, script) => {
    checkScript(script);
    return done;
  }),
  DELETESCRIPT: scriptCommand(['name'], (store, name) => store.remove(name.toString())),
  GETSCRIPT: scriptCommand(['name'], async (store, name) => `${literal(await store.get(name.toString()))}\r\n${done}`),
  HAVESPACE: scriptCommand(['name', 'size'], async (store, name, size) => {
    if (Number(size.toString()) > limits.scriptBytes) return scriptTooLarge;
    const { scriptsMax } = scriptLimits;
    const others = (await store.list()).filter((script) => script.name !== name.toString());
    if (others.length < scriptsMax) return done;
    return statusLine('NO', `A mailbox can have at most ${scriptsMax} scripts.`, 'QUOTA/MAXSCRIPTS');
  }),
  LISTSCRIPTS: scriptCommand([], async (store) => {
    const lines = (await store.list()).map(({ name, isActive }) => `${string(name)}${isActive ? ' ACTIVE' : ''}\r\n`);
    return lines.join('') + done;
  }),
  PUTSCRIPT: scriptCommand(['name', 'script'], async (store, name, script) => {
    // §2.6: a failed export must not silently replace a script with nothing.
    if (script.length === 0) return statusLine('NO', 'The script is empty.');
    if (script.length > limits.scriptBytes) return scriptTooLarge;
    // Decoding would hide invalid bytes; the check names their line.
    if (!isUtf8(script)) checkScript(script);
    await store.put(name.toString(), script.toString());
    return done;
  }),
  RENAMESCRIPT: scriptCommand(['old-name', 'new-name'], (store, from, to) =>
    store.rename(from.toString(), to.toString()),
  ),
  SETACTIVE: scriptCommand(['name'], (store, name) => store.activate(name.length === 0 ? null : name.toString())),
};
