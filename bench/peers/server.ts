/** What every server under load, ours or a peer's, gives to a scenario. */

import type { MailboxPlace } from '../scaling/roles.ts';
import type { ShardLeader } from './cluster-shape.ts';
import type { NodeCounts } from './node-counts.ts';
import type { Outbound, OutboundOptions } from './outbound.ts';

export type ServerName = 'ringpost' | 'postfix' | 'bare' | 'dovecot';

export interface StartOptions {
  /** Directory of this server's own, which exists and is empty or holds what the same server left there. */
  readonly dataDir: string;
  /** Accounts `benchAddress(0)` to `benchAddress(accounts - 1)` take mail. */
  readonly accounts: number;
  /** `--set key=value` for Ringpost; peers do not look at it. */
  readonly sets: readonly string[];
  /** Ringpost shall be a cluster of so many nodes; left out: a lone one. */
  readonly nodes?: number;
  /** The source tree whose Ringpost runs; left out: this one. */
  readonly checkout?: string;
  /** A command that replaces itself with each Ringpost node, such as `env A=1`. */
  readonly wrapper?: readonly string[];
  /** It shall also send mail out; `bare` cannot. */
  readonly outbound?: OutboundOptions;
  /** Its first account shall also be read over IMAP; Postfix and `bare` cannot. */
  readonly hasImap?: boolean;
  /** Dovecot keeps its mail in this Maildir instead of mdbox, and syncs every change. */
  readonly maildir?: string;
  /** Dovecot takes mail on the socket `run/lmtp` in its directory. */
  readonly hasLmtp?: boolean;
  /** Dovecot is set up for `accounts` users: implicit TLS, hashed passwords and long-lived processes. */
  readonly office?: { readonly pemPath: string; readonly port: number };
  /** Further lines of Postfix's main.cf. */
  readonly postfixSettings?: readonly string[];
}

/** One process of ours. */
export interface ServerNode {
  readonly name: string;
  readonly smtpPort: number;
  counts(): Promise<NodeCounts>;
  /** In a cluster: sends SIGKILL before it returns. */
  kill?(): Promise<void>;
}

export interface RunningServer {
  readonly name: ServerName;
  readonly version: string;
  /** Of a cluster: of its first node. 0 when it takes no mail by SMTP. */
  readonly smtpPort: number;
  /** The admin socket of Ringpost; of a cluster: of its first node. */
  readonly socketPath?: string;
  /** The HTTP port of a single Ringpost node. */
  readonly httpPort?: number;
  /** Roots of the process trees whose CPU and memory count; of a cluster one a node, in the order of `nodes`. */
  readonly rootPids: readonly number[];
  /** From the start of the process until it served. */
  readonly startMs: number;
  /** There when it is ours. */
  readonly nodes?: readonly ServerNode[];
  /** There when it is a cluster: who leads which shard. */
  leaders?(): Promise<readonly ShardLeader[]>;
  /** There when it is a cluster: the nodes that hold the mailbox of each account. */
  mailboxes?(): Promise<readonly MailboxPlace[]>;
  /** There when it is a cluster: one more node joins. Settles when that runs; this server's end is the end of it, too. */
  grow?(): Promise<GrownServer>;
  /** In a cluster: starts the killed nodes again, and waits until leaders are spread. Updates `rootPids` in place. */
  restart?(wrapper?: readonly string[]): Promise<void>;
  /** Waits until what the accepted mails left to do is done, e.g. an outbound queue is empty. Returns how long. */
  settle(): Promise<number>;
  /** Mails in its mailboxes, where counting them is cheap: it must grow by what was accepted. */
  storedMails?(): number;
  /** There when it was asked for. */
  readonly outbound?: Outbound;
  /** There when it was asked for; in clear, for `benchAddress(0)` with `benchPassword`. */
  readonly imapPort?: number;
  /** In a cluster with IMAP: submission for the same account. Both ports are on the first node. */
  readonly submissionPort?: number;
  /** Ends it in good order. */
  stop(): Promise<void>;
  /** Ends it as a power cut would, as far as a process can. */
  kill(): Promise<void>;
}

export interface GrownServer {
  readonly server: RunningServer;
  /** Waits until it has its share of the copies, and of the leaders. */
  whole(): Promise<void>;
}

export type StartServer = (options: StartOptions) => Promise<RunningServer>;
