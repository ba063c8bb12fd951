/** Runs the method calls of one request in order (RFC 8620 §3), within limits on time and on the size of the response. */
import { errorData, tryLater } from '../../../runtime/base/errors.ts';
import type { CallLink } from '../../../runtime/threads/side-thread.ts';
import { pacer } from '../../../runtime/threads/pacer.ts';
import { openAccount } from './accounts.ts';
import {
  type Account,
  type Arguments,
  type Call,
  type Caller,
  capability,
  JmapError,
  type JmapServices,
  type Method,
} from './call.ts';
import { MemoryBusyError, RequestMemory, responseBytesMax } from './memory.ts';
import { requestMsMax } from './protocol.ts';
import { referencedCallIds, ResultReferences, type SerialisedResponse } from './result-references.ts';

type Invocation = readonly [name: string, args: Arguments, callId: string];

export interface JmapRequest {
  readonly using: readonly string[];
  readonly methodCalls: readonly Invocation[];
  readonly createdIds?: Readonly<Record<string, string>> | undefined;
}

export interface JmapResponse {
  readonly responses: readonly SerialisedResponse[];
  /** Parses `responses`. */
  readonly methodResponses: readonly Invocation[];
  readonly createdIds: Readonly<Record<string, string>> | undefined;
}

/** RFC 8620 §3.3 wants each capability named, but Bulwark webmail sends messages and reads the quota with only that of mail. */
const impliedByMail: ReadonlySet<string> = new Set([capability.submission, capability.quota]);

export const isChanging = (method: string): boolean => /\/(?:set|copy|import)$/.test(method);

const noLink: CallLink = { isAbandoned: () => false, confirm: () => Promise.resolve() };

export async function runRequest(
  services: JmapServices,
  caller: Caller,
  request: JmapRequest,
  link: CallLink = noLink,
  memory: RequestMemory = new RequestMemory(),
): Promise<JmapResponse> {
  const run = new RequestRun(services, caller, link, memory, request);
  for (const invocation of request.methodCalls) await run.invoke(invocation);
  const { responses, createdIds } = run;
  return {
    responses,
    get methodResponses() {
      return responses.map(([name, json, callId]) => [name, JSON.parse(json) as Arguments, callId] as const);
    },
    createdIds: request.createdIds && Object.fromEntries(createdIds),
  };
}

/** Returns a call for the work of an upload or a download. */
export const singleCall = (
  services: JmapServices,
  caller: Caller,
  link: CallLink,
  memory: RequestMemory = new RequestMemory(),
): Call => new RequestRun(services, caller, link, memory, { using: [], methodCalls: [] }).newCall(() => undefined);

class RequestRun {
  readonly responses: SerialisedResponse[] = [];
  readonly createdIds: Map<string, string>;
  readonly #services: JmapServices;
  readonly #caller: Caller;
  readonly #link: CallLink;
  readonly #using: ReadonlySet<string>;
  readonly #memory: RequestMemory;
  readonly #references: ResultReferences;
  readonly #referencedCallIds: ReadonlySet<unknown>;
  readonly #responseBytesMax = responseBytesMax();
  readonly #accounts = new Map<string, Promise<Account>>();
  readonly #untilMs: number;
  readonly #takeTurn: () => Promise<boolean>;
  #responseBytes = 0;

  constructor(
    services: JmapServices,
    caller: Caller,
    link: CallLink,
    memory: RequestMemory,
    { using, methodCalls, createdIds = {} }: JmapRequest,
  ) {
    this.#services = services;
    this.#caller = caller;
    this.#link = link;
    this.#memory = memory;
    this.#references = new ResultReferences(this.responses, memory);
    this.#referencedCallIds = new Set(methodCalls.flatMap(([, args]) => referencedCallIds(args)));
    this.#using = new Set(using);
    this.createdIds = new Map(Object.entries(createdIds));
    this.#takeTurn = pacer(services.clock, caller.facts.accountId);
    this.#untilMs = services.clock.monotonicMs() + requestMsMax;
  }

  /** @param isImplicit for a call that completes a change, which is neither resolved nor limited */
  async invoke([name, given, callId]: Invocation, isImplicit = false): Promise<void> {
    const { core } = this.#services;
    const following: Invocation[] = [];
    const call = this.newCall(
      (next, args) => void following.push([next, args, callId]),
      this.#referencedCallIds.has(callId),
    );
    let mayHaveChanged = false;
    try {
      const { run } = methodOf(this.#services, name, isImplicit ? null : this.#using);
      core.count('ringpost_jmap_method_calls_total', { method: name }, 1);
      if (!isImplicit) {
        call.spend(0);
        await call.pause();
      }
      const args = isImplicit ? given : this.#references.resolve(given);
      mayHaveChanged = isChanging(name);
      // The outcome of a change is always reported. Its size follows from that of the request.
      this.#respond(name, await run(call, args), callId, !mayHaveChanged);
    } catch (error) {
      const reported = methodErrorOf(this.#services, error, mayHaveChanged);
      core.count('ringpost_jmap_method_errors_total', { type: reported.type }, 1);
      return this.#respond('error', reported, callId, false);
    }
    for (const next of following) await this.invoke(next, true);
  }

  newCall(follow: Call['follow'], isReferenced = false): Call {
    let spentBytes = 0;
    return {
      services: this.#services,
      caller: this.#caller,
      options: { principal: this.#caller.principal },
      using: this.#using,
      createdIds: this.createdIds,
      isReferenced,
      account: (id) => this.#account(id),
      follow,
      pause: () => this.#pause(),
      recheck: this.#link.confirm,
      spend: (bytes) => this.#requireRoom((spentBytes += bytes)),
      reserve: (bytes) => this.#memory.waitForBlob(this.#services.clock, bytes),
    };
  }

  /** @param callBytes the response of the running call */
  #requireRoom(callBytes: number): void {
    const bytes = this.#responseBytes + callBytes;
    // The text is held as strings too.
    if (bytes <= this.#responseBytesMax) return this.#memory.use('response', 2 * bytes);
    const problem = `The response would be larger than ${this.#responseBytesMax} bytes.`;
    throw new JmapError('requestTooLarge', `${problem} Ask for fewer records or properties at a time.`);
  }

  #respond(name: string, args: object, callId: string, isLimited: boolean): void {
    const json = JSON.stringify(args);
    const bytes = Buffer.byteLength(json);
    if (isLimited) this.#requireRoom(bytes);
    this.#responseBytes += bytes;
    this.responses.push([name, json, callId]);
  }

  /** The mailbox checks the viewer's rights in every query and command, so one lookup serves the request. */
  #account(id: string): Promise<Account> {
    const [services, caller] = [this.#services, this.#caller];
    const account =
      this.#accounts.get(id) ??
      openAccount(services, caller, id, { principal: caller.principal }).catch((error: unknown) => {
        throw methodErrorOf(services, error, false);
      });
    this.#accounts.set(id, account);
    return account;
  }

  async #pause(): Promise<void> {
    const { clock } = this.#services;
    await this.#takeTurn();
    if (this.#link.isAbandoned() || clock.monotonicMs() >= this.#untilMs)
      throw tryLater('deadlinePassed', {
        problem: 'The request took too long.',
        fix: 'split it into smaller requests.',
      });
  }
}

function methodOf({ methods }: JmapServices, name: string, using: ReadonlySet<string> | null): Method {
  const method = Object.hasOwn(methods, name) ? methods[name] : undefined;
  if (method === undefined) throw new JmapError('unknownMethod', 'This method does not exist.');
  if (using === null || using.has(method.capability)) return method;
  if (impliedByMail.has(method.capability) && using.has(capability.mail)) return method;
  throw new JmapError('unknownMethod', `This method needs "${method.capability}" in "using".`);
}

/** The refusals whose text is meant for the user. Any other text can name nodes, shards and paths. */
const errorTypes: ReadonlyMap<string, string> = new Map([
  ['stateMismatch', 'stateMismatch'],
  ['cannotCalculateChanges', 'cannotCalculateChanges'],
  ['credentialRevoked', 'forbidden'],
  ['notPermitted', 'forbidden'],
  ['emailsNotReady', 'serverUnavailable'],
]);

/** RFC 8620 §3.6.2: only `serverPartialFail` allows that the state has changed. */
export function methodErrorOf({ bug }: JmapServices, error: unknown, mayHaveChanged: boolean): JmapError {
  const partialFail = (text: string): JmapError =>
    new JmapError('serverPartialFail', `${text} Fetch the changes to see what took effect.`);
  if (error instanceof MemoryBusyError && mayHaveChanged) return partialFail(error.message);
  if (error instanceof JmapError) return error;
  const { code, transient, text } = errorData(error);
  const type = errorTypes.get(code);
  if (type !== undefined) return new JmapError(type, text);
  if (code === 'noSuchMailbox')
    return new JmapError('accountNotFound', 'The account does not exist, or is not shared with you.');
  if (code === 'internal') bug('JMAP method', error);
  if (code === 'storageFull') {
    const full = `The server's storage is nearly full (${code}). Ask an administrator to make space, then try again.`;
    return mayHaveChanged ? partialFail(full) : new JmapError('serverUnavailable', full);
  }
  if (transient && mayHaveChanged) return partialFail(`The call was interrupted (${code}).`);
  return transient && code !== 'internal'
    ? new JmapError('serverUnavailable', `The call could not be completed (${code}). Try again in a few seconds.`)
    : new JmapError('serverFail', `The call failed (${code}). Ask an administrator to check the server.`);
}
