/** The commands SYMBOLS, TELL and PING of SpamAssassin's spamd, each on a connection of its own. Answers are bounded. */
import type { Learner, LearnerContext } from '../learning/learner.ts';
import { ScannerConnection } from '../scanners/connection.ts';
import { printable, ScannerError } from '../scanners/scanner-error.ts';

export interface SpamdResult {
  readonly isSpam: boolean;
  readonly score: number;
  /** Its `required_score`. */
  readonly threshold: number;
  /** The names of the rules that matched. */
  readonly rules: string;
}

const lineBytesMax = 1024;
const fieldsMax = 32;
const rulesBytesMax = 64 * 1024;
const lineFeed = 0x0a;
const spamField = /^(true|yes|false|no) ?; ?(-?\d{1,9}(?:\.\d+)?) ?\/ ?(-?\d{1,9}(?:\.\d+)?)$/i;

/** @throws {ScannerError} */
export function scanWithSpamd(address: string, message: Uint8Array, signal: AbortSignal): Promise<SpamdResult> {
  return ask(address, request('SYMBOLS', [], message), signal, async (connection) => {
    const fields = await readFields(connection);
    const spam = fields.get('spam') ?? 'no Spam field';
    const [, flag, score, threshold] = spamField.exec(spam) ?? [];
    if (flag === undefined) throw unexpected(spam);

    const length = fields.get('content-length') ?? '0';
    if (!/^\d+$/.test(length) || Number(length) > rulesBytesMax) throw unexpected(`Content-length: ${length}`);
    const rules = printable((await connection.read(Number(length))).toString('latin1').replaceAll(',', ' '), 600);

    return { isSpam: /^[ty]/i.test(flag), score: Number(score), threshold: Number(threshold), rules };
  });
}

/** @throws {ScannerError} */
export function pingSpamd(address: string, signal: AbortSignal): Promise<void> {
  return ask(address, [Buffer.from('PING SPAMC/1.5\r\n\r\n')], signal, async () => undefined);
}

/**
 * Sends a TELL that teaches nothing.
 * @throws {ScannerError} also if spamd runs without `--allow-tell`
 */
export async function probeSpamdLearning(address: string, signal: AbortSignal): Promise<void> {
  await ask(address, request('TELL', [], new Uint8Array(0)), signal, readFields);
}

/** Passes the messages that users move into or out of Junk to the classifier of spamd. */
export function spamdLearner({ setting }: Pick<LearnerContext, 'setting'>): Learner {
  return {
    async learn({ label, isImplied }, bytes, signal) {
      // spamd lets any lesson replace an earlier one, which an implied lesson must not do.
      if (isImplied) return;

      // "Set: remote" would report the message to outside services.
      const fields = [`Message-class: ${label}`, 'Set: local'];
      const message = bytes.subarray(0, Number(setting('spamd.sizeMax')));
      await ask(setting('spamd.address'), request('TELL', fields, message), signal, readFields);
    },
  };
}

function request(command: string, fields: readonly string[], message: Uint8Array): Uint8Array[] {
  // spamd reads lines, and would wait for the end of the last one.
  const end = Buffer.from(message.at(-1) === lineFeed ? '' : '\r\n');
  const lines = [`${command} SPAMC/1.5`, ...fields, `Content-length: ${message.length + end.length}`];

  return [Buffer.from(`${lines.join('\r\n')}\r\n\r\n`), message, end];
}

async function ask<Result>(
  address: string,
  parts: readonly Uint8Array[],
  signal: AbortSignal,
  readRest: (connection: ScannerConnection) => Promise<Result>,
): Promise<Result> {
  const connection = new ScannerConnection(address);
  const result = await connection.during(signal, async () => {
    await connection.write(...parts);
    const status = await connection.readString(lineBytesMax, lineFeed);
    if (!/^SPAMD\/1\.\d+ 0 /.test(status)) throw unexpected(status);
    return readRest(connection);
  });

  connection.destroy();
  return result;
}

/** Returns the values by their names in lower case. */
async function readFields(connection: ScannerConnection): Promise<Map<string, string>> {
  const fields = new Map<string, string>();
  for (let count = 0; count <= fieldsMax; count++) {
    const line = (await connection.readString(lineBytesMax, lineFeed)).trim();
    if (line === '') return fields;

    const colon = line.indexOf(':');
    if (colon < 0) throw unexpected(line);
    fields.set(line.slice(0, colon).toLowerCase(), line.slice(colon + 1).trim());
  }
  throw new ScannerError(`the answer has more than ${fieldsMax} fields`);
}

const unexpected = (answer: string): ScannerError => new ScannerError(`unexpected answer "${printable(answer)}"`);
