/**
 * Decides whether a library node founds a cluster, joins one, or already belongs to one.
 *
 * Guarantees: a new node with seeds or a token joins or fails. It never founds a second cluster.
 * Leaves to others: the decision in a fixed group of peers (`cluster/admin/peer-group/`).
 */
import { caHash } from '../cluster/identity/certificates.ts';
import { hasKey, readMembership } from '../cluster/identity/identity-files.ts';
import { requireRoom } from '../cluster/identity/join-free-space.ts';
import { parseToken } from '../cluster/identity/token.ts';
import { splitBundle } from '../cluster/mesh/authority-bundle.ts';
import { meshListenFailed } from '../cluster/mesh/codes.ts';
import { systemClock as clock } from '../runtime/base/clock.ts';
import { type OperationError, tryLater } from '../runtime/base/errors.ts';
import { systemRandom as random } from '../runtime/base/random.ts';
import { dnsServersOf, formatHostPort } from '../runtime/config/host-ports.ts';
import { joinSecretVariable } from '../runtime/config/join-variables.ts';
import type { ConfigSources } from '../runtime/config/load.ts';
import { type Environment, variablePrefix } from '../runtime/config/schema.ts';
import { requireFreeAddresses } from '../runtime/node/listening.ts';
import { holdsNode, holdsRehearsal, requireNoUnfinishedRestore } from '../runtime/store/data-directory.ts';
import { configSchema, type LibraryConfig } from './config.ts';
import { badNodeOption } from './node-options.ts';
import type { NodePlan } from './node-run.ts';

/** Longer than the wait for a token that the cluster does not know yet, which has its own error. */
const joinMsMax = 60_000;

const joinTimedOut = (reasons: string): OperationError =>
  tryLater('joinTimedOut', `No seed admitted this node within a minute. ${reasons}`);

/** @throws {OperationError} `badNodeOption`, an unusable address, or the refusal of the cluster */
export async function joinIfNew(plan: NodePlan, sources: ConfigSources, token: string): Promise<void> {
  const { data, mesh, join, store } = plan.config;
  requireNoUnfinishedRestore(data);
  if (holdsNode(data)) return checkMember(plan.config, token);
  if (plan.joinSecret !== undefined) return askPeers(plan, sources, plan.joinSecret);
  const isFounder = mesh.seeds.length === 0 && token === '' && join.role === 'full';
  // A first node writes its header before its key, and a joining node after it.
  if (isFounder && hasKey(data))
    throw badNodeOption(
      `${data} holds an unfinished join`,
      'pass seeds and token again, or empty the directory to found a new cluster',
    );
  const missing = Object.entries({ listen: mesh.listen, seeds: mesh.seeds, token }).filter(
    ([, { length }]) => length === 0,
  );
  if (!isFounder && missing.length > 0) {
    throw badNodeOption(
      `a new node cannot join a cluster without ${missing.map(([name]) => name).join(' and ')}`,
      'pass listen, seeds and a token from "ringpost token create". The first node of a cluster has neither seeds nor token',
    );
  }
  // The first write of a store would wait for space without a limit.
  if (isFounder) requireRoom(data, store.freeBytesMin, 'full');
  else parseToken(token);
  await requireMeshAddress(plan.config);
  if (!isFounder) await joinCluster(plan, sources, token);
}

const requireMeshAddress = ({ mesh }: LibraryConfig): Promise<void> =>
  requireFreeAddresses(new Map([['mesh.listen', mesh.listen]]), (_key, host, port, error) =>
    meshListenFailed(formatHostPort({ host, port }), error),
  );

/** Returns when this node has joined its peers, or must found their cluster. */
async function askPeers(plan: NodePlan, sources: ConfigSources, secret: string): Promise<void> {
  const { config, version, features, log } = plan;
  requireRoom(config.data, config.store.freeBytesMin, config.join.role === 'witness' ? 'witness' : 'full');
  await requireMeshAddress(config);

  // The store key and the seeds may need variables, but no variable may set a key or a token.
  const variables = Object.entries(process.env).filter(([name]) => !name.startsWith(variablePrefix));
  const env: Environment = { ...Object.fromEntries(variables), [joinSecretVariable]: secret };
  const { joinAtFirstStart } = await import('../cluster/admin/cli/first-start.ts');
  await joinAtFirstStart({
    application: 'library',
    configSchema,
    sources: { ...sources, env },
    version,
    features: async () => features,
    clock,
    random,
    tell: (text) => log.warn({}, text),
  });
}

async function checkMember({ data, mesh }: LibraryConfig, token: string): Promise<void> {
  const member = await readMembership(data);
  if (member !== null && member.nodes.length > 1) {
    if (mesh.listen.length > 0) return;
    throw badNodeOption(
      `${data} holds one of ${member.nodes.length} nodes of a cluster, but listen is missing`,
      'pass listen',
    );
  }
  // A fork starts with the seeds and the token of its original.
  if (member?.role === 'joined' || holdsRehearsal(data) || token === '' || mesh.seeds.length === 0) return;
  const pinned = parseToken(token).caHash;
  if (splitBundle(member?.caCertificate ?? '').some((ca) => caHash(ca) === pinned)) return;
  throw badNodeOption(
    `${data} holds a cluster of its own, and the token is for another one`,
    'join with an empty directory, or omit seeds and token',
  );
}

async function joinCluster(
  { config, version, features, log }: NodePlan,
  sources: ConfigSources,
  token: string,
): Promise<void> {
  const [forming, { requireNoRemains }, { joinThroughSeeds }, { seedLookup }] = await Promise.all([
    import('../cluster/admin/cli/forming.ts'),
    import('../cluster/admin/cli/first-start.ts'),
    import('../cluster/admin/cli/join-through-seeds.ts'),
    import('../cluster/membership/gossip/seed-lookup.ts'),
  ]);
  requireNoRemains(config.data, clock);
  const order = {
    application: 'library',
    configSchema,
    sources,
    node: null,
    token,
    version,
    features,
    clock,
    random,
  } as const;
  const role = config.join.role === 'witness' ? 'witness' : 'full';
  const { clusterId, plan } = await joinThroughSeeds({
    seeds: config.mesh.seeds,
    lookUp: seedLookup(dnsServersOf(config), { keys: config.discovery, clock, environment: process.env }),
    join: (address) => forming.joinCluster({ ...order, address, role, isStandby: config.join.role === 'standby' }),
    clock,
    tell: (text) => log.warn({}, text),
    deadline: { afterMs: joinMsMax, error: joinTimedOut },
  });
  log.info({ clusterId }, 'joined the cluster');
  for (const warning of plan?.warnings ?? []) log.warn({}, warning);
}
