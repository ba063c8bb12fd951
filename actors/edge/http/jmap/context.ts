/** What the routes of JMAP work with. */
import type { Caller } from '../../jmap/call.ts';
import type { RequestBindings } from '../http-app.ts';
import type { RouteContext } from '../pages.ts';

/** An authenticated client. It refers to no request, so a stream may keep it. */
export interface Login {
  readonly caller: Caller;
  /** The origin at which the client reaches this server. */
  readonly baseUrl: string;
  /**
   * Returns the caller as the account is now, or null if the credential is no longer valid.
   * @param isActive postpones the idle timeout of a browser session
   * @throws {OperationError} transient
   */
  refresh(isActive?: boolean): Promise<Caller | null>;
}

export interface JmapEnv {
  Bindings: RequestBindings;
  Variables: { login: Login };
}

export type SocketAnswer = { readonly reply: Uint8Array } | { readonly control: Readonly<Record<string, unknown>> };

export interface JmapEdge {
  readonly context: RouteContext;
  /** Calls `end` once the credential is no longer valid, or JMAP is turned off. Returns a function that ends the watch. */
  watch(login: Login, end: () => void): () => void;
  /**
   * Runs a message of a WebSocket (RFC 8887 §4.3). The bytes may be transferred to another thread.
   * @throws {OperationError} `credentialRevoked`
   */
  socketMessage(login: Login, bytes: Uint8Array, signal?: AbortSignal): Promise<SocketAnswer>;
}
