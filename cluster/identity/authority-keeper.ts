/**
 * This node's part in maintaining the cluster CA, repeated until nothing is left to do:
 *
 *     renew its certificate (if it expires soon, or the CA changed) -> write the trusted CAs to disk
 *     -> encrypt the CA key for nodes that lack it -> report to the cluster map
 *
 * Guarantees: it can be interrupted at any point. It reports only what is on disk, so that no step of a rotation locks this
 * node out.
 * Leaves to others: the steps of a rotation (`../membership/metadata/authority.ts`).
 */
import type { Clock } from '../../runtime/base/clock.ts';
import type { NodeId } from '../../runtime/base/ids.ts';
import { authoritiesOf, authorityChange, authorityName } from '../membership/metadata/authority.ts';
import { notFounded } from '../membership/metadata/codes.ts';
import { feature, isOn } from '../membership/metadata/features.ts';
import { type Authorities, type ClusterMap, theCluster } from '../membership/metadata/protocol.ts';
import type { MetadataClient } from '../membership/metadata-client.ts';
import { bundleFor, issuerIn, splitBundle } from '../mesh/authority-bundle.ts';
import { openCa, sealForNodes } from './ca-key.ts';
import { newCa } from './certificates.ts';
import { type Identity, writeAuthorities } from './identity-files.ts';
import { renewIfDue } from './renewal.ts';

export interface AuthorityKeeperOptions {
  readonly node: NodeId;
  readonly dataDirectory: string;
  /** As that node. */
  readonly commands: Pick<MetadataClient, 'ask' | 'query'>;
  readonly clock: Clock;
  identity(): Identity;
  /** On disk already. */
  changed(identity: Identity): void;
  /** It is tried again. */
  failed(error: unknown): void;
}

/** Certificates live for years; a node that lacks the CA's key can let nobody in. */
const lookEveryMs = 10 * 60_000;
/** A node that is restarted daily renews, too. */
const firstLookMs = 60_000;
/** While the authority is changed, all wait for the last. */
const againMs = 1_000;

export class AuthorityKeeper {
  readonly #o: AuthorityKeeperOptions;
  #looking: Promise<void> = Promise.resolve();
  #map: ClusterMap | null = null;
  #cancel: (() => void) | null = null;

  constructor(options: AuthorityKeeperOptions) {
    this.#o = options;
  }

  start(): void {
    const isAwaited = this.#map !== null && this.#isAwaited(this.#map);
    this.#after(isAwaited ? 0 : firstLookMs);
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = null;
  }

  /** Not before `start`: what it does asks the cluster. */
  mapChanged(map: ClusterMap): void {
    this.#map = map;
    if (this.#cancel !== null && this.#isAwaited(map)) this.#after(0);
  }

  /** Others wait for this node, or have done so. */
  #isAwaited(map: ClusterMap): boolean {
    return authorityChange(map) !== null || splitBundle(this.#o.identity().caCertificate).length > 1;
  }

  #after(delayMs: number): void {
    this.#cancel?.();
    this.#cancel = this.#o.clock.after(delayMs, () => void this.#lookNow());
  }

  async #lookNow(): Promise<void> {
    this.#after(lookEveryMs);
    const map = this.#map;
    if (map === null) return;
    try {
      await this.look(map);
    } catch (error) {
      this.#o.failed(error);
      if (this.#cancel !== null && this.#isAwaited(map)) this.#after(againMs);
    }
  }

  /** One look at a time. @throws {OperationError} what is transient: look again */
  look(map: ClusterMap): Promise<void> {
    const looked = this.#looking.then(() => this.#look(map));
    // Whoever asked hears of it.
    this.#looking = looked.catch(() => undefined);
    return looked;
  }

  /**
   * A new authority takes the place of this one; while that is under way it changes nothing.
   * @throws {OperationError} `featureOff`, `notFounded`
   */
  async change(map: ClusterMap | null): Promise<null> {
    if (map === null) throw notFounded();
    const { commands, clock } = this.#o;
    const ca = await newCa(map.clusterId, clock.nowMs());
    const sealed = sealForNodes(ca.key, membersOf(map));
    await commands.ask(theCluster, { kind: 'changeCa', caCertificate: ca.certificate, sealed });
    return null;
  }

  async #look(seen: ClusterMap): Promise<void> {
    const { node, dataDirectory, commands, clock, changed } = this.#o;
    const map = this.#wouldForget(seen) ? ((await commands.query(theCluster, { kind: 'map' })) ?? seen) : seen;
    const renewed = await renewIfDue({ node, dataDirectory, commands, clock, map, identity: this.#o.identity() });
    if (renewed !== null) changed(renewed);
    const identity = this.#o.identity();
    const caCertificate = bundleFor(authoritiesOf(map), identity.certificate);
    if (caCertificate !== identity.caCertificate) {
      await writeAuthorities(dataDirectory, caCertificate);
      changed({ ...identity, caCertificate });
    }
    await this.#sealForOthers(map);
    await this.#tell(map, identity.certificate);
  }

  /**
   * A node that was killed may begin with an older map than the one by which it said what it trusts. The others go by its word:
   * if it dropped an authority by that map, it might find nobody any more whom it trusts.
   */
  #wouldForget(map: ClusterMap): boolean {
    const authorities = authoritiesOf(map).map(authorityName);
    return splitBundle(this.#o.identity().caCertificate).some((each) => !authorities.includes(authorityName(each)));
  }

  /** Asked for while the authority is changed. */
  async #tell(map: ClusterMap, certificate: string): Promise<void> {
    const change = authorityChange(map);
    if (change === null) return;
    const { node, commands } = this.#o;
    const authorities = authoritiesOf(map);
    const issuer = issuerIn(authorities, certificate);
    if (issuer === null) return;
    const said: Authorities = { trusts: authorities.map(authorityName), shows: authorityName(issuer) };
    const known = map.nodes.find(({ id }) => id === node)?.authorities;
    const isKnown = known?.shows === said.shows && said.trusts.every((name) => known.trusts.includes(name));
    // Where nobody is waited for, the last one was removed: whoever says it again has the next step taken.
    if (!isKnown || change.waitsFor.length === 0)
      await commands.ask(theCluster, { kind: 'authorities', node, authorities: said });
  }

  /** Those that joined while it was changed, and all when it was kept in clear before. Several nodes may do it at once. */
  async #sealForOthers(map: ClusterMap): Promise<void> {
    if (!isOn(map, feature.sealedCa)) return;
    const { commands } = this.#o;
    const { certificate, key, sealed } = await openCa(commands, this.#o.identity().key);
    const lacking = membersOf(map).filter(({ id }) => !sealed.sealedFor.includes(id));
    if (lacking.length === 0 && !sealed.isClear) return;
    const order = { authority: authorityName(certificate), sealed: sealForNodes(key, lacking) };
    await commands.ask(theCluster, { kind: 'sealCa', ...order });
  }
}

const membersOf = ({ nodes }: ClusterMap) => nodes.filter(({ state }) => state !== 'removed');
