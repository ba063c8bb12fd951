/** One negotiated connection to a milter: sends the events that the milter wants, with their macros, and reads its decisions. */
import type { ScannerConnection } from '../scanners/connection.ts';
import type { Attempt } from '../scanners/guard.ts';
import type { Field, MessageEditor } from '../scanners/message-editor.ts';
import { Changes, type Decision, decisionOf, unexpectedPacket } from './replies.ts';
import { dataBytesMax, leadingSpaceFlag, type MilterStage, type Negotiated } from './wire.ts';
import { packet, readPacket, stages, strings } from './wire.ts';

export class Conversation {
  readonly connection: ScannerConnection;
  /** The values of the macros, by their names without braces. */
  readonly macros = new Map<string, string>();
  readonly #negotiated: Negotiated;

  constructor(connection: ScannerConnection, negotiated: Negotiated) {
    this.connection = connection;
    this.#negotiated = negotiated;
  }

  /** @param changes receives what the milter sends before its decision, which is allowed only at the end of the message */
  async send(stage: MilterStage, data: Uint8Array, attempt: Attempt, changes?: Changes): Promise<Decision> {
    const isDeclined = this.#has(stage.declined);
    // Like Postfix, it sends the macros of a declined stage too: milters read them in later stages.
    await this.connection.write(...this.#macroPackets(stage), ...(isDeclined ? [] : [packet(stage.code, data)]));
    if (isDeclined || this.#has(stage.unanswered)) return { kind: 'continue' };
    for (;;) {
      const reply = await readPacket(this.connection);
      const decision = decisionOf(reply);
      if (decision !== null) return decision;
      if (reply.code === 'p') attempt.extend();
      else if (changes === undefined) throw unexpectedPacket(reply);
      else changes.apply(reply);
    }
  }

  /** Sends the stages from DATA to the end of the message, until the milter decides. */
  async sendMessage(message: MessageEditor, attempt: Attempt): Promise<{ decision: Decision; changes: Changes }> {
    const changes = new Changes(message, this.#has(leadingSpaceFlag));
    const nothing = Buffer.alloc(0);
    const events: readonly [MilterStage, Iterable<Uint8Array>][] = [
      [stages.data, [nothing]],
      [stages.header, message.fields.filter(({ name }) => name !== '').map((field) => this.#headerData(field))],
      [stages.endOfHeader, [nothing]],
      [stages.body, this.#has(stages.body.declined) ? [] : bodyChunks(message)],
    ];
    for (const [stage, items] of events) {
      for (const data of items) {
        const decision = await this.send(stage, data, attempt);
        if (decision.kind === 'skip') break;
        if (decision.kind !== 'continue') return { decision, changes };
      }
    }
    return { decision: await this.send(stages.endOfMessage, nothing, attempt, changes), changes };
  }

  #has(flag: number): boolean {
    return (this.#negotiated.flags & flag) !== 0;
  }

  #macroPackets({ code, macros }: MilterStage): Buffer[] {
    if (macros === undefined) return [];
    const pairs = (this.#negotiated.macroNames.get(macros.id) ?? macros.names).flatMap((name) => {
      const value = this.macros.get(name.replace(/^\{(.*)\}$/, '$1'));
      return value === undefined ? [] : [name, value];
    });
    return pairs.length === 0 ? [] : [packet('D', Buffer.concat([Buffer.from(code), strings(pairs)]))];
  }

  /** Milters expect LF in folded values. A value is cut to fit a packet, so that a sender cannot make the milter fail. */
  #headerData({ name, text }: Field): Buffer {
    const value = text
      .slice(text.indexOf(':') + 1)
      .replace(/\r?\n$/, '')
      .replaceAll('\r\n', '\n')
      .slice(0, dataBytesMax - name.length - 2);
    return strings(
      [text.slice(0, name.length), this.#has(leadingSpaceFlag) ? value : value.replace(/^ /, '')],
      'latin1',
    );
  }
}

/** Header lines that are not fields are sent as the start of the body, so that nothing is hidden from the milter. */
function* bodyChunks({ fields, body }: MessageEditor): Generator<Uint8Array> {
  const strayLines = Buffer.from(fields.map(({ name, text }) => (name === '' ? text : '')).join(''), 'latin1');
  for (const bytes of [strayLines, body]) {
    for (let at = 0; at < bytes.length; at += dataBytesMax) yield bytes.subarray(at, at + dataBytesMax);
  }
}
