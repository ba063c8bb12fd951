/** Remembers link refusals in both directions for `status`, and suppresses repeats in the log. */
import { LruCache } from '../../runtime/base/lru-cache.ts';
import type { LinkRefusal } from './codes.ts';

export interface PeerRefusal extends LinkRefusal {
  /** A node as it calls itself, or (a stranger) the address that it came from. */
  readonly of: string;
  /** Whose verdict it is. */
  readonly by: 'us' | 'them';
  readonly atMs: number;
  /** How often since it was first so. */
  readonly times: number;
}

const kept = 128;

export class RefusalLog {
  readonly #logAgainMs: number;
  readonly #last = new LruCache<string, PeerRefusal & { loggedMs: number }>(kept);
  /** All of this life. */
  total = 0;

  constructor(logAgainMs: number) {
    this.#logAgainMs = logAgainMs;
  }

  /** @returns whether to log it */
  note(of: string, refusal: LinkRefusal, by: PeerRefusal['by'], nowMs: number): boolean {
    this.total++;
    const before = this.#last.peek(of);
    const isSame = before !== undefined && before.code === refusal.code && before.by === by;
    const isQuiet = isSame && nowMs - before.loggedMs < this.#logAgainMs && nowMs >= before.loggedMs;
    const times = isSame ? before.times + 1 : 1;
    this.#last.set(of, { ...refusal, of, by, times, atMs: nowMs, loggedMs: isQuiet ? before.loggedMs : nowMs });
    return !isQuiet;
  }

  /** It is linked now. */
  forget(of: string): void {
    this.#last.delete(of);
  }

  lastOf(of: string): PeerRefusal | null {
    return this.#last.peek(of) ?? null;
  }

  /** Newest last. */
  list(): PeerRefusal[] {
    return this.#last.values().map(({ of, by, code, text, fix, atMs, times }) => {
      return { of, by, code, text, ...(fix === undefined ? {} : { fix }), atMs, times };
    });
  }
}
