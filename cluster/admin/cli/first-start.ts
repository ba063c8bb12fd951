/**
 * Decides what `ringpost start` does in a directory without a node: join with a token from the environment, ask its peers, or found
 * a cluster.
 *
 * Guarantees: a node with a token, a `join` key, a registry among its seeds or a seed that answers never founds a cluster, unless its
 * group of peers decides so. The remains of an earlier node are not overwritten.
 * Leaves to others: the retries (`join-through-seeds.ts`), the join itself (`forming.ts`) and groups (`../peer-group/`).
 */
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import type { Clock } from '../../../runtime/base/clock.ts';
import { OperationError } from '../../../runtime/base/errors.ts';
import { decodeTextFile } from '../../../runtime/base/text-file.ts';
import { keepKeyCopy } from '../../../runtime/cli/first-store-key.ts';
import { dnsServersOf } from '../../../runtime/config/host-ports.ts';
import {
  hasJoinVariable,
  joinTokenFileVariable,
  joinTokenVariable,
  joinTokenVariables,
} from '../../../runtime/config/join-variables.ts';
import { parseRegistryUrl } from '../../../runtime/config/registry-url.ts';
import type { ConfigSchema } from '../../../runtime/config/load.ts';
import type { Environment } from '../../../runtime/config/schema.ts';
import { openDataDirectory } from '../../../runtime/store/data-directory.ts';
import { readStoreKeyFile } from '../../../runtime/store/sealing/key-source.ts';
import { hasKey } from '../../identity/identity-files.ts';
import { parseToken } from '../../identity/token.ts';
import type { ClusterConfig } from '../../membership/config.ts';
import { seedLookup } from '../../membership/gossip/seed-lookup.ts';
import { joinSeedsMissing, joinTokenNeeded, joinTokenUnusable, joinUnfinished } from './codes.ts';
import type { JoinOrder } from './forming.ts';
import type { GroupConfig } from '../peer-group/config.ts';

export interface FirstStart
  extends Pick<JoinOrder, 'application' | 'sources' | 'version' | 'clock' | 'random' | 'joinDefaults'> {
  readonly configSchema: ConfigSchema<GroupConfig>;
  readonly features: () => Promise<readonly string[]>;
  /** Reports progress to the operator. */
  readonly tell: (text: string) => void;
}

/** Returns true if the node has joined, and false if it may found a cluster. @throws {OperationError} */
export async function joinAtFirstStart(start: FirstStart): Promise<boolean> {
  const { configSchema, sources, clock, tell } = start;
  const environment = sources.env ?? {};
  const { config, sources: origins } = configSchema.load(sources);
  if (!hasJoinVariable(environment, joinTokenVariables)) {
    if (config.join.peers.length > 0) {
      requireNoRemains(config.data, clock);
      // Otherwise the node would report itself as empty, let its peers create a cluster, and only then fail.
      if (config.store.keyFile !== '') await readStoreKeyFile(config.store.keyFile);
      const { EmptyNode } = await import('../peer-group/empty-node.ts');
      return await new EmptyNode(config, await orderOf(start, config), tell).form();
    }
    if (hasJoinVariable(environment)) throw (await import('../peer-group/codes.ts')).joinPeersMissing();
    const refusal = reasonNotToFound(config);
    if (refusal !== null) {
      // The advice to join would be wrong for a damaged node.
      if (existsSync(config.data)) requireNoRemains(config.data, clock);
      throw refusal;
    }
    if (config.mesh.seeds.length === 0) return false;
    // Silent seeds are no reason to refuse, because the first node may have the same configuration as the others.
    await (await import('../peer-group/empty-node.ts')).requireSilentSeeds(config, start);
    tell(
      `${config.data} has no node and ${joinTokenVariable} is not set, so this node does not join through mesh.seeds.`,
    );
    return false;
  }
  const token = await readToken(environment);
  if (config.mesh.seeds.length === 0) throw joinSeedsMissing();
  requireNoRemains(config.data, clock);
  const [{ joinCluster }, { nodeNameOf, withDefaults }, { joinThroughSeeds }] = await Promise.all([
    import('./forming.ts'),
    import('./join-defaults.ts'),
    import('./join-through-seeds.ts'),
  ]);
  const given: JoinOrder = {
    ...(await orderOf(start, config)),
    token,
    // The default of `node.id` is that of a first node. An interrupted join has saved its name, and continues with it.
    node: origins.has('node.id') || config.join.peers.length > 0 ? config.node.id : nodeNameOf(config.hostname),
  };
  const order = config.join.clusterDefaults ? withDefaults(given) : given;
  tell(`${config.data} has no node yet. Joining a cluster as ${given.node}, through ${config.mesh.seeds.join(', ')}.`);
  const joined = await joinThroughSeeds({
    seeds: config.mesh.seeds,
    lookUp: seedLookup(dnsServersOf(config), { keys: config.discovery, clock, environment }),
    join: (address) => joinCluster({ ...order, address }),
    clock,
    tell,
  });
  tell(`${joined.node} has joined cluster ${joined.clusterId} (${joined.members.map(({ id }) => id).join(', ')}).`);
  for (const note of [...(joined.plan?.warnings ?? []), ...(joined.defaults?.notes ?? [])]) tell(note);
  if (order.createsKey === true) tell(keepKeyCopy(configSchema.load(sources).config.store.keyFile));
  return true;
}

/** Returns a join without a member, a token and a name. */
async function orderOf(first: FirstStart, { join }: ClusterConfig): Promise<JoinOrder> {
  const { tell: _, features, ...start } = first;
  const role = join.role === 'witness' ? 'witness' : 'full';
  const isStandby = join.role === 'standby';
  return { ...start, address: '', token: '', node: null, role, isStandby, features: await features() };
}

function reasonNotToFound({ data, mesh, join }: ClusterConfig): OperationError | null {
  // A first node writes its header before its key, and a joining node after it.
  if (hasKey(data)) return joinUnfinished(data);
  if (mesh.seeds.some((seed) => parseRegistryUrl(seed) !== null)) return joinTokenNeeded(data, 'mesh.seeds');
  if (join.role !== 'full') return joinTokenNeeded(data, 'join.role');
  return join.clusterDefaults ? joinTokenNeeded(data, 'join.clusterDefaults') : null;
}

async function readToken(environment: Environment): Promise<string> {
  const inline = environment[joinTokenVariable]?.trim() ?? '';
  const path = environment[joinTokenFileVariable] ?? '';
  if (inline !== '' && path !== '')
    throw joinTokenUnusable(`Both ${joinTokenVariable} and ${joinTokenFileVariable} are set`);
  const token = path === '' ? inline : await readTokenFile(path);
  if (token === '') {
    const variable = environment[joinTokenVariable] === undefined ? joinTokenFileVariable : joinTokenVariable;
    throw joinTokenUnusable(`${path || variable} is empty`);
  }
  // A mistyped token is reported at once, even if no seed is reachable.
  parseToken(token);
  return token;
}

async function readTokenFile(path: string): Promise<string> {
  const bytes = await readFile(path).catch((error: NodeJS.ErrnoException) => {
    // The value is not shown, because it may be the token itself in the wrong variable.
    throw joinTokenUnusable(`The file that ${joinTokenFileVariable} names cannot be read (${error.code})`);
  });
  return decodeTextFile(bytes).text.trim();
}

/** A store that has lost its header is refused here, before the join replaces its certificates. */
export function requireNoRemains(path: string, clock: Clock): void {
  try {
    openDataDirectory({ path, clock }).close();
  } catch (error) {
    if (!(error instanceof OperationError) || error.code !== 'dataDirectoryEmpty') throw error;
  }
}
