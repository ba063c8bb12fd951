/** What a POP3 command sees of its session and of the edge around it. `session.ts` and `server.ts` fill these in. */
import type { Clock } from '../../../runtime/base/clock.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import type { Authentication } from '../../directory/account/authenticate.ts';
import type { LoginThrottle } from '../../directory/account/login-throttle.ts';
import type { LoginLog } from '../listener/login-log.ts';
import type { KnownLists } from './known-lists.ts';
import type { Maildrop } from './maildrop.ts';

export interface Pop3Edge {
  readonly core: CoreApi;
  readonly clock: Clock;
  readonly throttle: LoginThrottle;
  readonly logins: LoginLog;
  readonly lists: KnownLists;
  readonly hostname: string;
  /** Without a command before a log-in. */
  readonly greetedMsMax: number;
  /** RFC 1939 §3: at least ten minutes. */
  readonly silenceMsMax: number;
  isStopping: boolean;
  /** An error that is no refusal: a bug, for the node's log. */
  bug(what: string, error: unknown): void;
}

export type Account = Extract<Authentication, { readonly kind: 'authenticated' }>;

export interface Dialogue {
  readonly edge: Pop3Edge;
  readonly clientAddress: string;
  /** Only then does a password come over this connection. */
  readonly isEncrypted: boolean;
  readonly canStartTls: boolean;
  /** Argument of USER. */
  name: string | null;
  /** Both null before the log-in. */
  account: Account | null;
  drop: Maildrop | null;

  /** One line, `+OK …`; text that others made is made printable. */
  ok(text?: string): void;
  /** @param code of RFC 2449 §8, RFC 3206 */
  refuse(text: string, code?: ResponseCode): void;
  /** Bytes of an answer of several lines. False: the client is gone. */
  send(data: string | Uint8Array): Promise<boolean>;
  /** The line that the client sends next, after `+ challenge`; null when it is gone. */
  askLine(challenge: string): Promise<string | null>;
  startTls(): Promise<void>;
  /** Ends the session once the answers have left. */
  end(): void;
}

export type ResponseCode = 'AUTH' | 'SYS/TEMP' | 'SYS/PERM';

export interface Command {
  /** RFC 1939: before the log-in, after it, or both. */
  readonly state: 'authorization' | 'transaction' | 'any';
  /** @param argument what follows the keyword, as it was sent */
  run(dialogue: Dialogue, argument: string): void | Promise<void>;
}
