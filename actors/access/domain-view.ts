/**
 * What a caller may see of the hosted domains. A caller that is limited to domains sees those and the outside world, but not
 * the other domains of the cluster.
 */
import { domainToASCII } from 'node:url';
import type { AdminContext } from '../admin/admin-context.ts';
import { allDomains } from '../admin/directory.ts';
import { domainOf } from '../delivery-domain/lanes.ts';
import { domainOfAddress } from './scope.ts';

const hiddenName = '[another domain]';

const word = /[^\s<>",;()]+/g;
const hostName = /[\p{L}\p{M}\p{N}_-]+(?:\.[\p{L}\p{M}\p{N}_-]+)*/gu;

export class DomainView {
  /** Null when the caller is not limited. */
  readonly #own: ReadonlySet<string> | null;
  readonly #others: ReadonlySet<string>;

  constructor(own: readonly string[] | null, hosted: readonly string[]) {
    this.#own = own === null ? null : new Set(own);
    this.#others = new Set(hosted.filter((domain) => !this.owns(domain)));
  }

  static async of(context: AdminContext): Promise<DomainView> {
    const { domains } = context.caller;
    return new DomainView(domains, domains === null ? [] : await allDomains(context));
  }

  get isLimited(): boolean {
    return this.#own !== null;
  }

  owns(domain: string): boolean {
    return this.#own?.has(domain) ?? true;
  }

  ownsAddress(address: unknown): boolean {
    return this.#own === null || (typeof address === 'string' && this.#own.has(domainOfAddress(address)));
  }

  /** Mail belongs to the domain that receives it. It also belongs to the domain of its sender, unless it stays in the cluster. */
  ownsDelivery(sender: unknown, recipientDomain: string): boolean {
    return this.owns(recipientDomain) || (this.ownsAddress(sender) && !this.#namesOther(`@${recipientDomain}`));
  }

  /** @param entry a row of a queue, whose `domain` can name a sub-queue */
  ownsEntry(entry: { readonly sender: string; readonly domain: string }): boolean {
    return this.ownsDelivery(entry.sender, domainOf(entry.domain));
  }

  /** Replaces each address and host name of another hosted domain in the strings of a JSON value. */
  masked<Value>(value: Value): Value {
    if (this.#others.size === 0) return value;
    if (typeof value === 'string') {
      return value.replace(word, (text) => (this.#namesOther(text) ? hiddenName : text)) as Value;
    }
    if (Array.isArray(value)) return value.map((each: unknown) => this.masked(each)) as Value;
    if (typeof value !== 'object' || value === null) return value;
    const entries = Object.entries(value).filter(([key]) => !(key.includes('.') && this.#namesOther(key)));
    return Object.fromEntries(entries.map(([key, each]) => [key, this.masked(each)])) as Value;
  }

  #namesOther(text: string): boolean {
    if (!text.includes('.')) return text.includes('@') && this.#others.has(domainOfAddress(text));
    // A rewritten sender (SRS) has the original address in its local part.
    if (!text.includes('=') && text.split('@').length === 2 && this.ownsAddress(text)) return false;
    return (text.match(hostName) ?? []).some((host) => {
      const labels = (domainToASCII(host) || host.toLowerCase()).split('.');
      // The longest hosted suffix decides, because a subdomain can have another owner than its parent.
      const suffixes = labels.map((_, index) => labels.slice(index).join('.'));
      const nearest = suffixes.find((suffix) => this.owns(suffix) || this.#others.has(suffix));
      return nearest !== undefined && !this.owns(nearest);
    });
  }
}
