/** The part of JMAP in the HTTP thread that outlasts a request: the link to the JMAP thread, and the watch over open streams. */
import { minuteMs } from '../../../../runtime/base/durations.ts';
import { errorData } from '../../../../runtime/base/errors.ts';
import { SideThreadClient } from '../../../../runtime/threads/side-thread.ts';
import { LiveSettings } from '../../../base/live-settings.ts';
import { webmailOffBy } from '../../../base/webmail-settings.ts';
import { settingsTopic } from '../../../base/settings/protocol.ts';
import { limits } from '../../jmap/call.ts';
import {
  connectJmap,
  jmapThreadName,
  type Job,
  type JobReply,
  limitExceeded,
  RequestError,
  requestMsMax,
  type Task,
  unavailable,
} from '../../jmap/protocol.ts';
import { commitMsFor } from '../../listener/commit-time.ts';
import { credentialRevoked } from '../../listener/current-credential.ts';
import { watchSessions } from '../../listener/revocation.ts';
import type { RouteContext } from '../pages.ts';
import type { JmapEdge, Login, SocketAnswer } from './context.ts';
import { UserSlots } from './user-slots.ts';

interface Stream {
  readonly login: Login;
  readonly end: () => void;
}

/** Long enough that the thread keeps its caches while a user reads a message. */
const idleMs = 10 * minuteMs;
/** A hung job ends the thread for all users. The commit of a large message can begin at the very end of a request. */
export const hungMs: number = requestMsMax + commitMsFor(0, Number.MAX_SAFE_INTEGER) + minuteMs;
/** `maxConcurrentRequests` is limit enough for smaller replies. */
const freeReplyBytesMax = 256 * 1024;
/** The id of a larger message is not looked for in this thread. */
const peekedBytesMax = 64 * 1024;

export class JmapHttpEdge implements JmapEdge {
  readonly context: RouteContext;
  readonly settings: LiveSettings;
  readonly #thread: SideThreadClient<Job & { readonly bytes?: Uint8Array }, JobReply>;
  readonly #requests = new UserSlots(limits.maxConcurrentRequests);
  readonly #streams = new Set<Stream>();
  /** The accounts that have a reply beyond the budget. */
  readonly #overdrawn = new Set<string>();
  #stopWatching: (() => void)[] = [];

  constructor(context: RouteContext) {
    const { core, clock, hostname, messageBytesMax, node } = context;
    this.context = context;
    this.settings = new LiveSettings(core);
    const connect = () => connectJmap.call(core, { hostname, messageBytesMax, ownOrigin: node.ownOrigin });
    this.#thread = new SideThreadClient({ name: jmapThreadName, clock, connect, idleMs, hungMs });
  }

  get isEnabled(): boolean {
    return this.settings.read('jmap.enabled') !== 'false';
  }

  /** @throws {OperationError} transient, if the thread cannot start or has crashed */
  async run(login: Login, task: Task, signal?: AbortSignal): Promise<JobReply> {
    const { caller, baseUrl } = login;
    const job = { ...task, caller, baseUrl, messageBytesMax: this.context.messageBytesMax };
    const reply = await this.#thread.call(job, { signal, confirm: () => requireValid(login) });
    if (reply.status >= 400) this.countFailure(reply.status);
    return reply;
  }

  /** Charges a reply to the budget, and returns the function to call once it has left. @throws {OperationError} `busy` */
  holdReply({ caller: { facts } }: Login, { bytes, mayHaveChanged }: JobReply): () => void {
    if (bytes.length <= freeReplyBytesMax) return () => undefined;
    const share = this.context.budget.open(facts.accountId);
    try {
      share.take(bytes.length);
      return () => share.close();
    } catch (error) {
      share.close();
      // A refusal would hide the changes from the client, so a user may have one such reply beyond the budget.
      if (mayHaveChanged !== true || this.#overdrawn.has(facts.accountId)) throw error;
      this.#overdrawn.add(facts.accountId);
      return () => void this.#overdrawn.delete(facts.accountId);
    }
  }

  countFailure(status: number): void {
    this.context.core.count('ringpost_jmap_request_errors_total', { status: String(status) }, 1);
  }

  /** Returns the function that frees the slot. @throws {RequestError} `limit` */
  async enterRequest({ caller }: Login): Promise<() => void> {
    const leave = await this.#requests.enter(caller.facts.accountId);
    if (leave !== null) return leave;
    throw limitExceeded(
      429,
      'maxConcurrentRequests',
      `A user may run ${limits.maxConcurrentRequests} requests at a time.`,
    );
  }

  /** @param signal must also abort once the reply has left, which frees its memory */
  async socketMessage(login: Login, bytes: Uint8Array, signal?: AbortSignal): Promise<SocketAnswer> {
    const peeked = bytes.length <= peekedBytesMax ? Buffer.from(bytes) : null;
    let leave: (() => void) | undefined;
    try {
      leave = await this.enterRequest(login);
      const caller = await requireValid(login, true);
      const reply = await this.run({ ...login, caller }, { kind: 'message', bytes }, signal);
      if (signal?.aborted === false) signal.addEventListener('abort', this.holdReply(login, reply));
      return reply.control === undefined ? { reply: reply.bytes } : { control: reply.control };
    } catch (error) {
      const { code } = errorData(error);
      if (code === 'credentialRevoked') throw error;
      const refusal = error instanceof RequestError ? error : unavailable(code);
      if (refusal !== error && code === 'internal') this.context.bug('JMAP over WebSocket', error);
      this.countFailure(refusal.status);
      return {
        reply: Buffer.from(JSON.stringify({ '@type': 'RequestError', requestId: idOf(peeked), ...refusal.toJSON() })),
      };
    } finally {
      leave?.();
    }
  }

  watch(login: Login, end: () => void): () => void {
    if (this.#streams.size === 0) this.#startWatching();
    const stream = { login, end };
    this.#streams.add(stream);
    return () => {
      if (this.#streams.delete(stream) && this.#streams.size === 0) for (const stop of this.#stopWatching) stop();
    };
  }

  #startWatching(): void {
    const end = (stream: Stream): void => void (this.#streams.has(stream) && stream.end());
    this.#stopWatching = [
      watchSessions(this.context, this.#streams, {
        accountIdOf: ({ login }) => login.caller.facts.accountId,
        isValid: async ({ login }) => (await login.refresh()) !== null,
        end,
      }),
      this.context.core.subscribe(settingsTopic, () => {
        if (webmailOffBy(this.settings.read) === null) return;
        for (const stream of this.#streams)
          if (!this.isEnabled || stream.login.caller.credential.kind === 'session') end(stream);
      }),
    ];
  }
}

/** @throws {OperationError} `credentialRevoked`, or transient */
export async function requireValid(login: Login, isActive = false): Promise<Login['caller']> {
  const caller = await login.refresh(isActive);
  if (caller === null) throw credentialRevoked();
  return caller;
}

function idOf(message: Buffer | null): string | null {
  try {
    const { id } = JSON.parse(String(message)) as { readonly id?: unknown };
    return typeof id === 'string' ? id : null;
  } catch {
    return null;
  }
}
