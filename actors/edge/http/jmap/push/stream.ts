/**
 * The push side of one EventSource or WebSocket.
 *
 * At most one StateChange is on its way to the client. Later changes are merged until it has left, so a slow reader costs no memory.
 * The stream closes if this node cannot reach the user's mailbox, so that the client reconnects to another node.
 */
import type { StateFollower } from '../../../jmap/push/follower.ts';
import { changesBetween, pushStateOf, type States, statesKnownAt } from '../../../jmap/push/states.ts';

/** Calls `done` when the data has left the process. */
export type ChangeWriter = (changed: States, pushState: string, done: () => void) => void;

/** Below the minute of silence after which proxies close a connection. */
export const keepAliveMs = 45_000;

export class PushStream {
  /** The latest states. They are empty until `loaded` is called. */
  states: States = {};
  readonly #cleanups: (() => void)[];
  #known: States = this.states;
  /** The state from `setState`, until it is sent. */
  #added: States | null = null;
  #types: readonly string[] = [];
  #write: ChangeWriter | null = null;
  #isWriting = false;
  #isClosed = false;

  constructor(follower: StateFollower, user: Parameters<StateFollower['follow']>[0], loaded: () => void) {
    let first: (() => void) | null = loaded;
    const unfollow = follower.follow(
      user,
      (states) => {
        this.states = states;
        first?.();
        first = null;
        this.#flush();
      },
      () => this.close(),
    );
    this.#cleanups = [unfollow];
  }

  /** Pushes the changes of these types since a push state, or since states that were read earlier. */
  start(types: readonly string[], since: string | States, write: ChangeWriter): void {
    this.#known = typeof since === 'string' ? statesKnownAt(since, this.states) : since;
    this.#types = types;
    this.#write = write;
    this.#flush();
  }

  /** Reports the state of a type that only this stream follows. No push state covers it. */
  setState(accountId: string, type: string, state: string): void {
    this.#added = { [accountId]: { [type]: state } };
    this.#flush();
  }

  pause(): void {
    this.#write = null;
  }

  onClose(cleanup: () => void): void {
    if (this.#isClosed) cleanup();
    else this.#cleanups.push(cleanup);
  }

  close(): void {
    this.#isClosed = true;
    for (const cleanup of this.#cleanups.splice(0)) cleanup();
  }

  #flush(): void {
    if (this.#write === null || this.#isWriting || this.#isClosed) return;
    const changed = changesBetween(this.#known, this.states, this.#types) ?? this.#added;
    this.#known = this.states;
    if (changed === null) return;
    if (changed === this.#added) this.#added = null;
    this.#isWriting = true;
    this.#write(changed, pushStateOf(this.states), () => {
      this.#isWriting = false;
      this.#flush();
    });
  }
}
