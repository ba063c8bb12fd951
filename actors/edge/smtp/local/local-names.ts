/**
 * Turns the names that local programs use, such as `root` and `root@localhost`, into addresses of one domain.
 *
 * A Unix user without an address there is represented by the postmaster, so that neither cron output nor bounces are lost on a
 * server where nobody has set up an alias yet.
 */
import { type Address, parseSender } from '../../../mail/address.ts';
import type { InboundRoute, RecipientRouter, Route } from '../../../delivery/routing/recipient-router.ts';
import type { Edge } from '../dialogue.ts';
import { unixUsers } from './unix-users.ts';

export class LocalNames {
  readonly domain: string;
  readonly #router: RecipientRouter;
  /** The names of this machine that are not hosted domains. */
  readonly #ownHosts: ReadonlySet<string>;

  private constructor(domain: string, ownHosts: readonly string[], router: RecipientRouter) {
    this.domain = domain;
    this.#ownHosts = new Set(ownHosts);
    this.#router = router;
  }

  /**
   * Returns null if there is no domain to use yet.
   * @throws {OperationError} if the core cannot answer
   */
  static async load({ router, settings, hostname }: Edge): Promise<LocalNames | null> {
    const hosted = await router.localDomains();
    const host = hostname.toLowerCase();
    const labels = host.split('.');
    const parents = labels.map((_, i) => labels.slice(i).join('.'));
    const candidates = [...parents, settings.defaultDomain].filter((each) => hosted.includes(each));
    const domain = settings.sendmailDomain || (candidates[0] ?? hosted[0]);
    if (domain === undefined) return null;
    const ownHosts = ['localhost', 'localhost.localdomain', host, ...labels.slice(0, 1)];
    return new LocalNames(
      domain,
      ownHosts.filter((each) => !hosted.includes(each)),
      router,
    );
  }

  /** Whether an address with this host part belongs to `domain`. The host of a bare name is ''. */
  isOwnHost(host: string): boolean {
    return host === '' || this.#ownHosts.has(host.toLowerCase());
  }

  qualify(path: string): string {
    const at = path.includes('@') ? path.lastIndexOf('@') : path.length;
    return path !== '' && this.isOwnHost(path.slice(at + 1)) ? `${path.slice(0, at)}@${this.domain}` : path;
  }

  /** @throws {OperationError} if the core cannot answer */
  async route(address: Address): Promise<InboundRoute> {
    const route = await this.#router.route(address);
    if (!(await this.#isUserWithoutAddress(address, route))) return route;
    const postmaster = await this.#router.route(parseSender(`postmaster@${this.domain}`));
    return isUnknown(postmaster) ? await this.#router.routePostmaster() : postmaster;
  }

  /**
   * Returns the address that receives the bounces of `sender`.
   * @throws {OperationError} if the core cannot answer
   */
  async bounceAddress(sender: string): Promise<string> {
    if (!sender.toLowerCase().endsWith(`@${this.domain}`)) return sender;
    const address = parseSender(sender);
    const route = await this.#router.route(address);
    return (await this.#isUserWithoutAddress(address, route)) ? `postmaster@${this.domain}` : sender;
  }

  async #isUserWithoutAddress({ local, domain }: Address, route: Route): Promise<boolean> {
    if (domain !== this.domain || !isUnknown(route)) return false;
    return (await unixUsers()).some(({ name }) => name?.toLowerCase() === local);
  }
}

const isUnknown = (route: Route): boolean => route.kind === 'refused' && route.why === 'unknownUser';
