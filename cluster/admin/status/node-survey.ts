/**
 * Asks every node that is up for its health and its dead letters.
 *
 * A node that does not answer in time, or answers nonsense, is recorded as unanswered, so silence never looks healthy. A node of the
 * first release does not know the health topic, but it does list its dead letters.
 */
import { deadLettersCountedMax } from '../../../runtime/actor/dead-letters.ts';
import type { Clock } from '../../../runtime/base/clock.ts';
import { OperationError } from '../../../runtime/base/errors.ts';
import type { NodeId } from '../../../runtime/base/ids.ts';
import { clusterApi } from '../api.ts';
import { fieldsOf, parseNodeHealth } from './node-health.ts';
import type { ClusterReport, NodeSurvey } from './report.ts';

export interface Asking {
  readonly ask: (node: NodeId, topic: string, argument: unknown) => Promise<unknown>;
  readonly clock: Clock;
  /** How long to wait for a node. */
  readonly waitMs: () => number;
}

type Answer = { readonly kind: 'answered'; readonly value: unknown } | { readonly kind: 'unsupported' | 'unanswered' };

/** Settles within the waiting time. */
export function answerOf(asking: Asking, node: NodeId, topic: string, argument: unknown): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const cancel = asking.clock.after(asking.waitMs(), () => resolve({ kind: 'unanswered' }));
    asking
      .ask(node, topic, argument)
      .finally(cancel)
      .then(
        (value) => resolve({ kind: 'answered', value }),
        (error: unknown) => {
          if (!(error instanceof OperationError)) return reject(error);
          resolve({ kind: error.code === 'unknownTopic' ? 'unsupported' : 'unanswered' });
        },
      );
  });
}

export function surveyNodes(own: ClusterReport, asking: Asking): Promise<NodeSurvey[]> {
  const up = own.peers.filter(({ status }) => status === 'alive').map(({ id }) => id);
  return Promise.all([own.self.id, ...up].map((node) => survey(node, own, asking)));
}

export async function survey(node: NodeId, own: ClusterReport, asking: Asking): Promise<NodeSurvey> {
  // Each node lists the shards that it leads, so no letter counts twice. A peer selects them itself.
  const led = own.groups.filter(({ role }) => role === 'leader').map(({ shard }) => shard);
  const page = { limit: deadLettersCountedMax, ...(node === own.self.id ? { shards: led } : {}) };
  const [told, listed] = await Promise.all([
    answerOf(asking, node, clusterApi.nodeHealth.name, null),
    answerOf(asking, node, 'deadLetters', page),
  ]);
  const health = told.kind === 'answered' ? parseNodeHealth(told.value) : null;
  const letters = listed.kind === 'answered' && Array.isArray(listed.value) ? (listed.value as unknown[]) : null;
  const shards = (letters ?? [])
    .map((letter) => fieldsOf(letter)['shard'])
    .filter((shard) => typeof shard === 'number');
  return {
    node,
    hasAnswered: letters !== null && (health !== null || told.kind === 'unsupported'),
    health,
    deadLetters: shards.length,
    deadLetterShards: [...new Set(shards)],
  };
}
