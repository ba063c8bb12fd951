/**
 * The member's side of a join: the holder of a token gets a certificate for its key, and a record in the cluster map.
 *
 *     request -> check token and fitness (queries) -> sign the certificate -> admit (command) -> response
 *                   └─> forecast: a dry run ends here
 *
 * Guarantees: a join succeeds only after it is committed. A repeated request gets the same response from any member. A client
 * without a valid token costs one query.
 * Leaves to others: the socket and body size (`../mesh/`), the admission rules (`../membership/metadata/cluster-rules.ts`).
 */
import type { Clock } from '../../runtime/base/clock.ts';
import { errorData } from '../../runtime/base/errors.ts';
import type { Application } from '../../runtime/store/data-header-file.ts';
import { authoritiesOf, authorityName } from '../membership/metadata/authority.ts';
import { notFounded } from '../membership/metadata/codes.ts';
import { feature, requireFeature } from '../membership/metadata/features.ts';
import { requireStandbyFit } from '../membership/metadata/member-rules.ts';
import { type ClusterMap, theCluster } from '../membership/metadata/protocol.ts';
import type { Newcomer, MemberPlan } from '../membership/member-plan.ts';
import type { MetadataClient } from '../membership/metadata-client.ts';
import { bundleFor, keyHashOf } from '../mesh/authority-bundle.ts';
import { openCa, sealForNodes } from './ca-key.ts';
import { nodePublicKey, issueNodeCertificate } from './certificates.ts';
import { joinBusy } from './codes.ts';
import { judgeFitness } from './join-fitness.ts';
import {
  decodeJoinRequest,
  dryRunProtocol,
  type JoinAnswer,
  type JoinForecast,
  type JoinReply,
  type SharedListeners,
} from './join-protocol.ts';
import { secretHashOf } from './token.ts';

export interface JoinEndpointOptions {
  /** Routed: the cluster's actor may be led elsewhere. */
  readonly commands: Pick<MetadataClient, 'ask' | 'query'>;
  readonly clock: Clock;
  /** Default: the server. */
  readonly application?: Application | undefined;
  /** The joining node then becomes part of a test cluster too. */
  readonly isRehearsal?: boolean;
  /** The member's own, PEM: the CA's is sealed for it. */
  key(): string;
  readonly planOf: (map: ClusterMap, newcomer: Newcomer) => MemberPlan;
  /** Absent on a witness, which has none. */
  readonly listeners?: SharedListeners | undefined;
  /** Reports each request, for the log; no secret is in it. */
  readonly told?: (news: JoinNews) => void;
}

export interface JoinNews {
  /** As far as the request could be read. */
  readonly node: string | null;
  /** Null: it was let in. */
  readonly refusedWith: { readonly code: string; readonly text: string } | null;
}

/** Of one door. Signing is cheap; what waits for the cluster's actor is what is bounded here. */
const underWayMax = 8;
/** The joiner waits a little longer. */
const askMsMax = 20_000;

/** Never rejects. */
export function openJoinEndpoint(options: JoinEndpointOptions): (request: unknown) => Promise<JoinReply> {
  let underWay = 0;
  return async (request) => {
    if (underWay >= underWayMax) return refusal(joinBusy());
    underWay++;
    try {
      const answer = await answerJoin(request, options);
      if ('certificate' in answer) options.told?.({ node: nodeOf(request), refusedWith: null });
      return { status: 200, body: answer };
    } catch (error) {
      // Whatever it is, the joiner is told as much of it as is meant for others.
      const reply = refusal(error);
      options.told?.({ node: nodeOf(request), refusedWith: reply.body });
      return reply;
    } finally {
      underWay--;
    }
  };
}

/** @throws {OperationError} what keeps the joiner out */
export async function answerJoin(value: unknown, options: JoinEndpointOptions): Promise<JoinAnswer | JoinForecast> {
  const { commands, clock, key, planOf } = options;
  const arrivedMs = clock.nowMs();
  const request = decodeJoinRequest(value, options.application);
  const { secret, node, publicKeyPem, address, zone, host, role = 'full', facts } = request;
  const keyHash = keyHashOf(nodePublicKey(publicKeyPem));
  const secretHash = secretHashOf(secret);
  const may = await commands.query(theCluster, { kind: 'mayAdmit', secretHash, node, keyHash });
  const before = await commands.query(theCluster, { kind: 'map' });
  if (before === null) throw notFounded();
  const unfit = judgeFitness(request, before, arrivedMs);
  if (unfit !== null) throw unfit;
  if (role === 'witness') requireFeature(before, feature.witness);
  const keepsMail = facts?.keepsMail ?? true;
  const standby = request.isStandby === true ? { isStandby: true } : {};
  if (request.isStandby === true) {
    requireStandbyFit(before, { id: node, role, duties: { keepsMail, takesMail: false, hostname: '' } });
  }
  const ca = await openCa(commands, key());
  const labels = { ...(request.region === undefined ? {} : { region: request.region }), zone, host };
  const plan = planOf(before, { id: node, role, ...standby, ...labels, keepsMail });
  if (request.protocol === dryRunProtocol) return { plan };
  const issued =
    may.certificate ??
    (await issueNodeCertificate({ ca: ca.certificate, caKey: ca.key, node, publicKeyPem, nowMs: clock.nowMs() }));
  const record = {
    id: node,
    ...(role === 'witness' ? { role } : {}),
    ...standby,
    address,
    ...labels,
    keyHash,
    certificate: issued,
  };
  // Of two requests at a time one certificate is remembered, and both get that one.
  const sealedCa = { authority: authorityName(ca.certificate), sealed: sealForNodes(ca.key, [record]) };
  const order = { kind: 'admit', secretHash, node: record, sealedCa } as const;
  const { map, certificate } = await commands.ask(theCluster, order, askMsMax);
  const admitted = map.nodes.find(({ id }) => id === node);
  return {
    clusterId: map.clusterId,
    generation: map.generation,
    shardCount: map.shardCount,
    caCertificate: bundleFor(authoritiesOf(map), certificate),
    certificate,
    role: admitted?.role ?? 'full',
    ...(admitted?.isStandby === true ? { isStandby: true } : {}),
    nodes: map.nodes.filter(({ state }) => state !== 'removed').map((each) => ({ id: each.id, address: each.address })),
    plan,
    ...(options.isRehearsal === true ? { isRehearsal: true } : {}),
    ...(options.listeners === undefined ? {} : { listeners: options.listeners }),
  };
}

const statusOf: Readonly<Record<string, number>> = {
  badJoinRequest: 400,
  badNodeKey: 400,
  badStandby: 400,
  badClusterRecord: 400,
  tokenUnknown: 403,
  tokenExpired: 403,
  tokenUsed: 403,
  nodeIdTaken: 409,
  nodeRemoved: 409,
  keyTaken: 409,
  tooManyNodes: 409,
  clockOff: 409,
  versionUnfit: 409,
  kindsMissing: 409,
  otherApplication: 409,
};

function refusal(error: unknown): JoinReply & { readonly body: { readonly code: string; readonly text: string } } {
  const body = errorData(error);
  return { status: statusOf[body.code] ?? (body.transient ? 503 : 500), body };
}

function nodeOf(request: unknown): string | null {
  const node = typeof request === 'object' && request !== null ? (request as { readonly node?: unknown }).node : null;
  return typeof node === 'string' ? node.slice(0, 32) : null;
}
