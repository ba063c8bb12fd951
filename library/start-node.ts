/**
 * Starts a node inside an application's process, and follows it until it has stopped.
 *
 *     options -> join, if new -> run -+-> close() or "ringpost leave" -> `closed` resolves
 *                                 ^   +-> fatal error, halt           -> `closed` rejects
 *                                 +---+   "ringpost promote"
 *
 * Guarantees: the process belongs to the application. No signal handler, listener or flag is set, and nothing calls `exit`.
 */
import { readFileSync } from 'node:fs';
import { asGroupMember } from '../cluster/admin/peer-group/member-config.ts';
import { featuresOfProgram, kindFeatures } from '../cluster/membership/metadata/features.ts';
import { systemClock } from '../runtime/base/clock.ts';
import { systemRandom } from '../runtime/base/random.ts';
import { unlessAborted, waitAtMost } from '../runtime/base/waiting.ts';
import { withoutPeers } from '../runtime/node/rehearsal.ts';
import { holdsRehearsal } from '../runtime/store/data-directory.ts';
import { ActorClient } from './actor-client.ts';
import { configSchema } from './config.ts';
import { engineKindsOf } from './engine-kind.ts';
import { type ActorError, actorErrorOf } from './errors.ts';
import { joinIfNew } from './node-joining.ts';
import { backupWarnings, checkOptions, configSourcesOf, loggerOf } from './node-options.ts';
import { type NodePlan, type NodeRun, startRun, systemKinds } from './node-run.ts';
import type { ActorNode, NodeOptions } from './node-types.ts';
import { forOneNode } from './workflows/define-workflow.ts';
import type { MetricsListener } from './operations/metrics.ts';
import { NodeReadiness, readinessByNode } from './readiness.ts';

/** Calls that wait for a majority must not hold up `close` until their own timeout. */
const drainMsMax = 5_000;

/** Opens, founds or joins a cluster, and resolves when this node accepts calls. @throws {ActorError} Nothing stays open then. */
export async function startNode(options: NodeOptions): Promise<ActorNode> {
  let metricsListener: MetricsListener | undefined;
  try {
    checkOptions(options);
    const kinds = [...engineKindsOf(options.kinds).values()];
    const sources = configSourcesOf(options);
    const { config, warnings } = configSchema.load(sources);
    const log = loggerOf({ node: config.node.id }, options.log);
    for (const warning of [...warnings, ...backupWarnings(options)]) log.warn({}, warning);
    const features = [...featuresOfProgram(systemKinds), ...kindFeatures(options.kinds)];
    const { version } = JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8')) as {
      version: string;
    };
    const isTrial = options.runEffects === false;
    const effectKinds = isTrial ? [] : options.kinds.filter(({ effects }) => effects !== undefined).map(forOneNode);
    const serveClients =
      options.clients &&
      (await (await import('./remote/listener.ts')).planClients(options.clients, options.kinds, systemClock));
    const closing = new AbortController();
    const readiness = new NodeReadiness(closing.signal);
    if (config.metrics.listen.length > 0) {
      const { listenForMetrics } = await import('./operations/metrics.ts');
      metricsListener = await listenForMetrics({ config, clock: systemClock, log, readiness: () => readiness.read() });
    }
    const shared = { readiness, metricsListener, joinSecret: options.join?.secret };
    const plan = { config, version, kinds, effectKinds, isTrial, features, serveClients, log, closing, ...shared };
    await joinIfNew(plan, sources, options.token?.trim() ?? '');
    const member = options.join === undefined ? plan : inGroup(plan, options);
    const own = holdsRehearsal(config.data) ? isolated(member) : member;
    return handleOf(own, await startRun(own), options);
  } catch (error) {
    await metricsListener?.close();
    throw actorErrorOf(error);
  }
}

function inGroup(plan: NodePlan, { log }: NodeOptions): NodePlan {
  const config = asGroupMember(plan.config);
  return { ...plan, config, log: loggerOf({ node: config.node.id }, log) };
}

/** The options may be those of the original, so a node of a test cluster ignores all that lead to another system. */
function isolated(plan: NodePlan): NodePlan {
  const { discovery, telemetry, backup } = plan.config;
  const config = {
    ...withoutPeers(plan.config),
    backup: { ...backup, target: '' },
    discovery: { ...discovery, url: [] },
    telemetry: { ...telemetry, otlp: { ...telemetry.otlp, endpoint: '' } },
  };
  plan.log.warn({}, 'this is a test cluster, so it runs no effects, makes no backups and uses no service registry');
  return { ...plan, config, effectKinds: [], isTrial: true, joinSecret: undefined };
}

function handleOf(plan: NodePlan, run: NodeRun, { kinds, onFatal }: NodeOptions): ActorNode {
  const client = new ActorClient({ kinds, cluster: null, clock: systemClock, random: systemRandom });
  const closing = Promise.withResolvers<void>();
  const served = serve(plan, run, client, closing.promise).finally(async () => {
    await plan.metricsListener?.close();
    plan.readiness.isClosed = true;
  });
  const ended = served.then(
    () => null,
    (err: unknown): ActorError => {
      client.close(err);
      plan.log.fatal({ err }, 'the node has stopped after a fatal error');
      return actorErrorOf(err);
    },
  );
  // `close` waits for `ended`, because waiting for this promise would mark its rejection as handled.
  const closed = ended.then((error) => (error === null ? undefined : Promise.reject(error)));
  if (onFatal !== undefined) void closed.catch(onFatal);
  const node: ActorNode = {
    nodeId: plan.config.node.id,
    actor: client.actor,
    closed,
    async close() {
      plan.closing.abort();
      void client.drain();
      closing.resolve();
      await ended;
    },
  };
  readinessByNode.set(node, plan.readiness);
  return node;
}

/** Settles when the last run has stopped. @throws its fatal error, or the error of a restart */
async function serve(plan: NodePlan, run: NodeRun, client: ActorClient, closing: Promise<void>): Promise<void> {
  const { cluster, shutdown, failed } = run;
  let isRestart: boolean;
  failed.addEventListener('abort', () => client.close(failed.reason));
  client.use(cluster);
  plan.readiness.run = run;
  try {
    const requests = [closing.then(() => false), shutdown.requested.then(() => shutdown.isRestart)];
    isRestart = await unlessAborted(failed, Promise.race(requests));
    if (isRestart) {
      client.use(null);
      plan.readiness.run = null;
    } else {
      plan.closing.abort();
      await waitAtMost(systemClock, drainMsMax, client.drain());
      client.close();
    }
  } finally {
    await run.stop();
  }
  failed.throwIfAborted();
  if (isRestart) await serve(plan, await startRun(plan), client, closing);
}
