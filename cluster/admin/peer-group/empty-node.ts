/**
 * The first start of a node in a fixed group: it answers its peers, asks them, and waits until it has joined or may found a cluster.
 *
 *     ask all peers -> decide -> token -> dry run -> the member removes the lost node at this address -> join
 *
 * Guarantees: a kill at any step loses nothing, because the next start repeats the steps with the same key and name. A lost member is
 * removed only for a node that the cluster would admit. No time limit ends the wait.
 * Leaves to others: the decision (`decision.ts`), the member's side (`group-member.ts`), the join itself (`../cli/forming.ts`).
 */
import { answerWhileWaiting } from '../../../runtime/admin/waiting-socket.ts';
import type { Clock } from '../../../runtime/base/clock.ts';
import { OperationError } from '../../../runtime/base/errors.ts';
import { nodeId, randomText } from '../../../runtime/base/ids.ts';
import { backoffMs, sleep } from '../../../runtime/base/waiting.ts';
import { dnsServersOf } from '../../../runtime/config/host-ports.ts';
import type { Environment } from '../../../runtime/config/schema.ts';
import { hasUnfinishedRestore, holdsNode, requireNoUnfinishedRestore } from '../../../runtime/store/data-directory.ts';
import { issueNodeCertificate, newCa, newNodeKey, publicKeyOf } from '../../identity/certificates.ts';
import { hasKey, readKey } from '../../identity/identity-files.ts';
import type { ClusterConfig } from '../../membership/config.ts';
import { seedLookup } from '../../membership/gossip/seed-lookup.ts';
import { keyHashOf } from '../../mesh/authority-bundle.ts';
import { type Join, MeshListener } from '../../mesh/mesh-listener.ts';
import { meshSettings } from '../../mesh/settings.ts';
import { noClusterId } from '../../mesh/tls.ts';
import { joinCluster, type JoinOrder, planJoining } from '../cli/forming.ts';
import { seedHasCluster } from './codes.ts';
import type { GroupConfig } from './config.ts';
import { decide, type Round } from './decision.ts';
import { askPeer, type PeerAnswer, peerEndpoint, readSecret } from './protocol.ts';

const retryMsMin = 250;
const retryMsMax = 2_000;
/** Each attempt takes a token, and a cluster holds only a limited number of them. */
const afterRefusalMs = 20_000;
const repeatNoticesMs = 60_000;

/** The operator corrects these elsewhere, or they pass. Any other permanent error concerns this node's files or keys, and ends the start. */
const awaitedCodes: ReadonlySet<string> = new Set([
  ...['clockOff', 'versionUnfit', 'kindsMissing', 'featureOff', 'tooManyNodes', 'otherCluster', 'notAMember'],
  ...['tokenUnknown', 'tokenExpired', 'tokenUsed', 'nodeIdTaken', 'nodeRemoved', 'keyTaken'],
  ...['joinSecretUnusable', 'restoreUnfinished'],
]);

/** Returns the text of an error that is worth waiting for, and throws any other. */
function awaitedText(error: unknown): string {
  if (error instanceof OperationError && (error.transient || awaitedCodes.has(error.code))) return error.data.text;
  throw error;
}

export class EmptyNode {
  readonly #config: GroupConfig;
  readonly #order: JoinOrder;
  readonly #environment: Environment;
  readonly #tell: (text: string) => void;
  readonly #run: string;
  /** Set before the first request that could lead to a join, and never cleared. */
  #hasSeenCluster = false;
  #reason = 'It is asking its peers.';
  /** When each reason of the last minute was reported. */
  readonly #toldMs = new Map<string, number>();

  /** @param order the join, apart from the member, the token and the name */
  constructor(config: GroupConfig, order: JoinOrder, tell: (text: string) => void) {
    this.#config = config;
    this.#order = order;
    this.#environment = order.sources.env ?? {};
    this.#tell = tell;
    this.#run = randomText(order.random, 26);
  }

  /** Returns true if the directory now has a node, and false if this node must found the cluster. @throws {OperationError} */
  async form(): Promise<boolean> {
    const { clock, random } = this.#order;
    await readSecret(this.#environment);
    return await answerWhileWaiting(
      { data: this.#config.data, clock, random, reason: () => this.#reason },
      async () => {
        const endpoint = peerEndpoint(this.#environment, () => this.#state());
        const listener = await listenAsStranger(this.#config, clock, endpoint);
        try {
          return await this.#untilDecided();
        } finally {
          listener.close();
        }
      },
    );
  }

  get #isJoining(): boolean {
    const { data } = this.#config;
    return (this.#hasSeenCluster ||= hasUnfinishedRestore(data) || hasKey(data) || holdsNode(data));
  }

  async #state(): Promise<PeerAnswer> {
    const { data, join } = this.#config;
    const key = await readKey(data);
    const keyHash = key === null ? '' : keyHashOf(publicKeyOf(key));
    const state = this.#isJoining ? 'joining' : 'empty';
    return { state, self: join.self, peers: join.peers, run: this.#run, clusterId: '', keyHash };
  }

  async #untilDecided(): Promise<boolean> {
    const { data, join } = this.#config;
    let before: Round = new Map();
    for (let delayMs = retryMsMin; ; delayMs = backoffMs(delayMs, 1, retryMsMax)) {
      let pauseMs = delayMs;
      try {
        const secret = await readSecret(this.#environment);
        const others = join.peers.filter((peer) => peer !== join.self);
        const round = await ask([...others, ...(await seedsOf(this.#config, this.#order))], secret, this.#order.clock);
        // An operator may have run "ringpost restore" or "ringpost join" in the directory meanwhile.
        requireNoUnfinishedRestore(data);
        if (holdsNode(data)) return true;
        const decision = decide({ self: join.self, peers: join.peers, isJoining: this.#isJoining, round, before });
        before = round;
        if (decision.kind === 'found') return false;
        if (decision.kind === 'wait') this.#report(decision.reason);
        if (decision.kind === 'confirm') pauseMs = retryMsMin;
        if (decision.kind === 'join' && (await this.#join(decision.members, secret))) return true;
      } catch (error) {
        this.#report(awaitedText(error));
      }
      await sleep(this.#order.clock, pauseMs);
    }
  }

  /** Returns false if no member can admit this node now. A fault of one member, such as its clock, must not hide the others. */
  async #join(members: readonly string[], secret: string): Promise<boolean> {
    this.#hasSeenCluster = true;
    const reasons = new Set<string>();
    let hasSpentToken = false;
    for (const address of members) {
      const reason = await this.#joinThrough(address, secret).catch((error: unknown) => {
        hasSpentToken = true;
        return awaitedText(error);
      });
      if (reason === null) return true;
      reasons.add(reason);
    }
    this.#report([...reasons].join(' '));
    if (hasSpentToken) await sleep(this.#order.clock, afterRefusalMs);
    return false;
  }

  /** Returns null after the join, or why the member gave no token or kept the lost node. @throws {OperationError} of the join */
  async #joinThrough(address: string, secret: string): Promise<string | null> {
    const { join, node } = this.#config;
    const call = async (kind: 'token' | 'vacate'): Promise<PeerAnswer | string> => {
      const request = { kind, self: join.self, run: this.#run, name: node.id };
      const heard = await askPeer(address, request, secret, this.#order.clock);
      if ('why' in heard) return `${address}: ${heard.why}.`;
      return heard.refusal?.text ?? (heard.state === 'member' ? heard : `${address}: it is stopping or starting.`);
    };
    const offer = await call('token');
    if (typeof offer === 'string') return offer;
    const { ticket } = offer;
    if (ticket === undefined) return `${address}: it sent no token.`;
    // The name overrides every source, because the configuration is the same before and after a replacement.
    const values = new Map(this.#order.sources.values).set('node.id', { value: ticket.name, source: 'join.peers' });
    const order = { ...this.#order, address, token: ticket.token, sources: { ...this.#order.sources, values } };
    await planJoining(order);
    const vacated = await call('vacate');
    if (typeof vacated === 'string') return vacated;
    const { clusterId, members, plan } = await joinCluster(order);
    this.#tell(`${ticket.name} has joined cluster ${clusterId} (${members.map(({ id }) => id).join(', ')}).`);
    for (const warning of plan?.warnings ?? []) this.#tell(warning);
    return null;
  }

  #report(reason: string): void {
    const nowMs = this.#order.clock.monotonicMs();
    this.#reason = reason;
    for (const [told, atMs] of this.#toldMs) if (nowMs - atMs >= repeatNoticesMs) this.#toldMs.delete(told);
    if (this.#toldMs.has(reason)) return;
    this.#toldMs.set(reason, nowMs);
    this.#tell(`Waiting for the peers. ${reason}`);
  }
}

/** For a node outside a group that has seeds and no token. @throws {OperationError} `seedHasCluster` */
export async function requireSilentSeeds(config: ClusterConfig, order: SeedsOrder): Promise<void> {
  // Every node refuses a random secret in a way that only Ringpost does.
  const round = await ask(await seedsOf(config, order), randomText(order.random, 32), order.clock);
  for (const [address, { state }] of round) if (state !== 'silent') throw seedHasCluster(config.data, address);
}

type SeedsOrder = Pick<JoinOrder, 'clock' | 'random' | 'sources'>;

/** A seed that does not resolve is like one that does not answer. */
async function seedsOf(config: ClusterConfig, { clock, sources }: SeedsOrder): Promise<readonly string[]> {
  const lookUp = seedLookup(dnsServersOf(config), { keys: config.discovery, clock, environment: sources.env ?? {} });
  const lookups = await Promise.allSettled(config.mesh.seeds.map(lookUp));
  const found = lookups.flatMap((lookup) => (lookup.status === 'fulfilled' ? lookup.value : []));
  return found.filter((address) => address !== config.mesh.advertise);
}

async function ask(addresses: readonly string[], secret: string, clock: Clock): Promise<Round> {
  const calls = [...new Set(addresses)].map(
    async (address) => [address, await askPeer(address, { kind: 'state' }, secret, clock)] as const,
  );
  return new Map(await Promise.all(calls));
}

/** The certificate is thrown away afterwards. Peers do not verify it, and rely on the proof of the secret instead. */
async function listenAsStranger({ mesh }: ClusterConfig, clock: Clock, endpoint: Join): Promise<MeshListener> {
  const nowMs = clock.nowMs();
  const ca = await newCa(noClusterId, nowMs);
  const { key: keyPem, publicKey: publicKeyPem } = newNodeKey();
  const issuer = { ca: ca.certificate, caKey: ca.key };
  const certificatePem = await issueNodeCertificate({ ...issuer, node: nodeId('empty'), publicKeyPem, nowMs });
  const ignore = (): void => undefined;
  const listener = new MeshListener({
    listen: mesh.listen,
    settings: meshSettings,
    identity: () => ({ certificatePem, keyPem, caPem: ca.certificate }),
    isOfCluster: () => false,
    join: () => endpoint,
    accepted: ignore,
    // Members still dial the node that had this address.
    refused: ignore,
    bug: ignore,
  });
  await listener.open();
  return listener;
}
