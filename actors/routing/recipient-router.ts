/**
 * Where an address leads: mailboxes here, addresses elsewhere, both, or nowhere. Answered by the address actors before a
 * mail is taken, so that a bad recipient costs no body (plan §10).
 *
 * Promises: alias and forward chains end (each address is looked at once, `aliasDepthMax` levels, `aliasMailboxesMax`
 * mailboxes and addresses elsewhere); an address that is not of a domain here is never followed; one full mailbox does not
 * keep a mail from the others that an address leads to.
 * Leaves to others: whether mail may go elsewhere for whoever asks (edges), and what a refusal is called.
 */
import type { AskOptions } from '../../runtime/actor/actor.ts';
import type { CoreApi } from '../../runtime/threads/core-api.ts';
import { mailboxBehind } from '../address/protocol.ts';
import { type Address, conformantAddress, parseAddress, parseSender } from '../mail/address.ts';
import { clusterSettings } from '../settings/protocol.ts';
import { AddressLookup, type AddressMemory, type Found } from './lookup.ts';

/** An address at another server. */
export interface RemoteAddress {
  /** As it goes into RCPT TO: the local part as given, the domain in A-labels. */
  readonly address: string;
  readonly normalised: string;
  /** Key of its delivery domain. */
  readonly domain: string;
}

export interface Destinations {
  readonly mailboxIds: readonly string[];
  readonly remote: readonly RemoteAddress[];
}

export type RouteRefusal = 'unknownUser' | 'full' | 'aliasLoops' | 'aliasTooWide';

export type Route =
  | ({ readonly kind: 'taken' } & Destinations)
  /** Its domain is not one of this cluster. */
  | { readonly kind: 'elsewhere' }
  | { readonly kind: 'refused'; readonly why: RouteRefusal };

export interface RouteLimits {
  /** Mailboxes and addresses elsewhere that one recipient may expand to, together. */
  readonly aliasMailboxesMax: number;
  readonly aliasDepthMax: number;
}

export const routeLimits: RouteLimits = { aliasMailboxesMax: 1000, aliasDepthMax: 10 };

const nothingRemote: readonly RemoteAddress[] = [];
const elsewhere: Route = { kind: 'elsewhere' };
const refuse = (why: RouteRefusal): Route => ({ kind: 'refused', why });

interface Gathered {
  /** As they would go out: at another server, two that differ by letter case may be two (RFC 5321 §2.4). */
  readonly seen: Set<string>;
  readonly mailboxIds: Set<string>;
  /** By the address as it goes out. */
  readonly remote: Map<string, RemoteAddress>;
  /** One of the mailboxes at least is not over quota. */
  hasRoom: boolean;
}

type Target = Extract<Found, { kind: 'target' }>;

/** An address as a target of an alias names it. */
interface Member {
  readonly address: Address;
  readonly text: string;
}

export class RecipientRouter {
  readonly #core: CoreApi;
  readonly #limits: RouteLimits;
  readonly #options: AskOptions;
  readonly #memory: AddressMemory | null;
  readonly #lookup: AddressLookup;
  /** Once seen it stays: what is asked for with each relay probe would cost the core. */
  #hasDomains = false;

  constructor(core: CoreApi, limits: RouteLimits, options: AskOptions, memory: AddressMemory | null) {
    this.#core = core;
    this.#limits = limits;
    this.#options = options;
    this.#memory = memory;
    this.#lookup = new AddressLookup(core, options, memory);
  }

  /** Null: the core must be asked. */
  knownRoute(address: Address): Route | null {
    if (this.#memory?.isForeign(address.domain)) return elsewhere;
    const mailboxId = this.#memory?.mailboxOf(address.normalised) ?? null;
    return mailboxId === null ? null : { kind: 'taken', mailboxIds: [mailboxId], remote: nothingRemote };
  }

  /** @see AddressLookup.renew */
  renew(normalised: string): void {
    this.#lookup.renew(normalised);
  }

  /**
   * @param evenFull takes mailboxes over quota too: for asking whose an address is
   * @throws {OperationError} what the core answers when it cannot say
   */
  async route(address: Address, evenFull = false): Promise<Route> {
    const found = await this.#lookup.find(address);
    if (found.kind === 'notLocal') return elsewhere;
    if (found.kind === 'unknown') return refuse('unknownUser');
    const { target, full } = found;
    if (target.type !== 'mailbox') return this.#expand(address, found, evenFull);
    if (full && !evenFull) return refuse('full');
    return { kind: 'taken', mailboxIds: [target.mailboxId], remote: nothingRemote };
  }

  /**
   * For whoever may only reach addresses here. A cluster without any domain is about to be set up, or was made by a start on the
   * wrong directory while its real data lie in another: for good it refuses nothing.
   * @throws {OperationError} what the core answers when it cannot say
   */
  async routeOfStranger(address: Address): Promise<Route | { readonly kind: 'noDomains' }> {
    const route = this.knownRoute(address) ?? (await this.route(address));
    if (route.kind !== 'elsewhere' || this.#hasDomains) return route;
    this.#hasDomains = (await this.localDomains()).length > 0;
    return this.#hasDomains ? route : { kind: 'noDomains' };
  }

  /** RFC 5321 §4.1.1.3: `postmaster` without a domain is taken; the first local domain's postmaster has it. */
  async routePostmaster(): Promise<Route> {
    for (const domain of await this.localDomains()) {
      const route = await this.route(parseAddress(`postmaster@${domain}`));
      if (route.kind !== 'refused' || route.why !== 'unknownUser') return route;
    }
    return refuse('unknownUser');
  }

  /** Routes a recipient without a domain. Its meaning is clear only if the cluster has exactly one domain. */
  async routeLocalPart(local: string): Promise<Route | { readonly kind: 'noDomains' }> {
    const [domain, ...others] = await this.localDomains();
    if (domain === undefined) return { kind: 'noDomains' };
    return others.length > 0 ? refuse('unknownUser') : this.route(parseSender(`${local}@${domain}`));
  }

  /** Returns the domains that this cluster hosts. */
  localDomains(): Promise<readonly string[]> {
    return this.#core.query(clusterSettings, { kind: 'domains' } as const, this.#options);
  }

  /**
   * Level by level, all addresses of a level in one round trip. A target that no longer exists is left out as long as
   * another is there: one stale name must not cut off everybody else. Neither must a full mailbox, which gets the mail like the
   * others: what is taken is delivered whatever the quota says, and only where all are full the sender is told to wait.
   */
  async #expand(first: Address, start: Target, evenFull: boolean): Promise<Route> {
    const { aliasDepthMax, aliasMailboxesMax } = this.#limits;
    const seen = new Set([first.normalised]);
    const gathered: Gathered = { seen, mailboxIds: new Set(), remote: new Map(), hasRoom: evenFull };
    const { mailboxIds, remote } = gathered;
    let next = members(start, gathered);
    for (let depth = 0; next.length > 0; depth++) {
      if (depth >= aliasDepthMax) return refuse('aliasLoops');
      if (next.length > aliasMailboxesMax) return refuse('aliasTooWide');
      const level = next;
      const found = await Promise.all(level.map(({ address }) => this.#lookup.find(address)));
      next = [];
      for (const [i, each] of found.entries()) {
        if (each.kind === 'notLocal') {
          const one = remoteAddress((level[i] as Member).text, (level[i] as Member).address);
          remote.set(one.address, one);
        } else if (each.kind === 'target') {
          next.push(...members(each, gathered));
        }
      }
      if (mailboxIds.size + remote.size > aliasMailboxesMax) return refuse('aliasTooWide');
    }
    if (mailboxIds.size + remote.size === 0) return refuse('unknownUser');
    if (!gathered.hasRoom && remote.size === 0) return refuse('full');
    return { kind: 'taken', mailboxIds: [...mailboxIds], remote: [...remote.values()] };
  }
}

/** @param text the address as it was given */
export function remoteAddress(text: string, address: Address): RemoteAddress {
  return { address: conformantAddress(text, address), normalised: address.normalised, domain: address.domain };
}

/** Adds a mailbox, and gives the addresses behind an alias or forward that were not seen yet. */
function members({ target, full }: Target, gathered: Gathered): Member[] {
  const { seen, mailboxIds } = gathered;
  if (!full && mailboxBehind(target) !== null) gathered.hasRoom = true;
  if (target.type === 'mailbox') {
    mailboxIds.add(target.mailboxId);
    return [];
  }
  if (target.type === 'forward' && target.keepIn !== null) mailboxIds.add(target.keepIn);
  const fresh: Member[] = [];
  for (const text of target.targets) {
    const address = parseSender(text);
    const { address: outgoing } = remoteAddress(text, address);
    if (seen.has(outgoing)) continue;
    seen.add(outgoing);
    fresh.push({ address, text });
  }
  return fresh;
}
