/** Passes the questions of a status through other nodes, to a node with which the asking one has no link. */
import type { NodeId } from '../../../runtime/base/ids.ts';
import type { CoreTarget } from '../../../runtime/threads/core-target.ts';
import { topicUnknown } from '../../rpc/codes.ts';
import { clusterApi } from '../api.ts';
import { fieldsOf } from './node-health.ts';
import type { Asking } from './node-survey.ts';

/** Nodes before 0.4.0 reject it with `unknownTopic`. */
export const relayTopic = 'statusRelay';
export const hopsMax = 4;

/** They change nothing. */
const relayedTopics: ReadonlySet<unknown> = new Set([
  clusterApi.nodeHealth.name,
  clusterApi.ledGroups.name,
  'deadLetters',
]);

/** @param route the nodes on the way, ending with the one that answers */
export function askAlong(
  ask: Asking['ask'],
  route: readonly NodeId[],
  topic: string,
  argument: unknown,
): Promise<unknown> {
  const [next, ...rest] = route;
  return rest.length === 0 ? ask(next!, topic, argument) : ask(next!, relayTopic, { route: rest, topic, argument });
}

/** Adds the topic that peers call to the target of this node alone. */
export function withRelay(local: CoreTarget, ask: Asking['ask']): CoreTarget {
  const relay = async (request: unknown): Promise<unknown> => {
    const { route, topic, argument } = fieldsOf(request);
    const isRoute = Array.isArray(route) && route.length > 0 && route.length < hopsMax;
    if (!isRoute || !route.every((node) => typeof node === 'string') || !relayedTopics.has(topic))
      throw topicUnknown(relayTopic);
    return await askAlong(ask, route as NodeId[], topic as string, argument);
  };
  return {
    ...local,
    inspect: (name, argument) => (name === relayTopic ? relay(argument) : local.inspect(name, argument)),
  };
}
