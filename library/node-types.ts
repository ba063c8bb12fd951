/** The public types of `startNode`. Every name here is a promise for all later releases. */
import type { ActorKind, Actors } from './actor-types.ts';

export interface NodeOptions {
  /** The results of `defineActor`. */
  readonly kinds: readonly ActorKind[];
  /** The data directory of this node, on a local disk. It is created if it does not exist. */
  readonly data: string;
  /** The address for other nodes, such as `10.0.0.1:2580` or `:2580`. Without it, no other node can connect. */
  readonly listen?: string | undefined;
  /** Addresses of other nodes. A new node joins their cluster. A new node without seeds or `join` founds a cluster. */
  readonly seeds?: readonly string[] | undefined;
  /** The token from `ringpost token create`, with which a new node joins. Later starts do not need it. */
  readonly token?: string | undefined;
  /** Forms one cluster with a fixed group of peers, without a token. A new node waits for them without a time limit. */
  readonly join?: JoinOptions | undefined;
  /** Accepts calls from `ringpost/client`. Without it, the node has no listener for clients. */
  readonly clients?: ClientListenerOptions | undefined;
  /** The permanent name of the node. Default: `n1` for the first node, and the host name with the port for the others. */
  readonly nodeId?: string | undefined;
  /** Further configuration keys, such as `{ 'store.keyFile': '/etc/app/store.key' }`. */
  readonly config?: Readonly<Record<string, string | number | boolean | readonly string[] | undefined>> | undefined;
  /** With `false`, this node leaves effects pending and runs no scheduled backups. Use it to test a restored backup. Default: true. */
  readonly runEffects?: boolean | undefined;
  /** Receives the log of the node. By default, warnings and errors go to standard error. */
  readonly log?: ((entry: LogEntry) => void) | undefined;
  /** Called when a fatal error has stopped the node. Without it, the rejection of `closed` ends the process unless it is handled. */
  readonly onFatal?: ((error: Error & { readonly code: string }) => void) | undefined;
}

export interface JoinOptions {
  /** The addresses of all nodes, such as `app1.internal:2580`, in the same order on every node. */
  readonly peers: readonly string[];
  /** A random secret of at least 32 characters, which is the same on every node. */
  readonly secret: string;
  /** The entry of this node in `peers`. Default: the entry that equals `listen`, or else has the name or an address of this machine. */
  readonly self?: string | undefined;
}

export interface ClientListenerOptions {
  /** The address for clients, such as `10.0.0.1:2590` or `:2590`. */
  readonly listen: string;
  /** Random secrets of at least 32 characters. A function is called every second, so tokens can change without a restart. */
  readonly tokens: Tokens | (() => Tokens | Promise<Tokens>);
}

type Tokens = readonly (string | LimitedToken)[];

/** A client token that allows less than a plain string does. Leave an option out rather than pass `undefined`, which is refused. */
export interface LimitedToken {
  readonly token: string;
  /** The only kinds that the client may call, watch and list, as definitions or by name. Default: all. */
  readonly kinds?: readonly (ActorKind | string)[];
  /** With `true`, the client may run no command. Default: false. */
  readonly readOnly?: boolean;
}

export interface LogEntry {
  readonly level: 'info' | 'warn' | 'error' | 'fatal';
  readonly node: string;
  readonly text: string;
  /** The value that was thrown, if any. */
  readonly err?: unknown;
  readonly [field: string]: unknown;
}

export interface ActorNode extends Actors {
  readonly nodeId: string;
  /** Resolves when the node has stopped after `close` or `ringpost leave`. Rejects when a fatal error has stopped it. */
  readonly closed: Promise<void>;
  /** Hands leadership to other nodes, and releases the directory, the port and all timers. It may be repeated, and never rejects. */
  close(): Promise<void>;
}

/** The result of `readinessOf`. */
export interface Readiness {
  readonly isReady: boolean;
  /** Empty if the node is ready. */
  readonly reasons: readonly UnreadyReason[];
}

export interface UnreadyReason {
  /** A stable name for the cause. Later releases may add others. */
  readonly code: 'starting' | 'joining' | 'cutOff' | 'lowSpace' | 'draining' | 'closing' | 'closed' | (string & {});
  /** The cause in words, for an operator. */
  readonly text: string;
}
