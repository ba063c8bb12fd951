/** What a ManageSieve command sees of its session. */
import type { Random } from '../../../runtime/base/random.ts';
import type { LoginThrottle } from '../../directory/account/login-throttle.ts';
import type { Session, SessionServerOptions } from '../listener/session-server.ts';
import type { Word } from './request-reader.ts';

export interface ManageSieveEdge extends Pick<SessionServerOptions, 'core' | 'clock' | 'hostname' | 'logins' | 'bug'> {
  readonly random: Random;
  readonly throttle: LoginThrottle;
}

export interface Dialogue {
  readonly edge: ManageSieveEdge;
  readonly clientAddress: string;
  readonly isEncrypted: boolean;
  readonly canStartTls: boolean;
  account: Session['account'];
  /** @param octets one character per byte, as `responses.ts` returns them */
  write(octets: string): void;
  /** Sends a SASL challenge, which is base64 or empty. Returns the client's string, or null if it sent something else or is gone. */
  challenge(text?: string): Promise<string | null>;
  startTls(): Promise<void>;
  /** Sends the last line and closes the connection. */
  end(line: string): void;
}

export interface Command {
  readonly state: 'anonymous' | 'authenticated' | 'any';
  /** The arguments: "size" is a number and all others are strings. One in brackets is optional. */
  readonly usage: readonly string[];
  /** Writes one complete response, or throws before writing anything. */
  run(dialogue: Dialogue, words: readonly Word[]): void | Promise<void>;
}
