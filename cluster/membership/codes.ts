/** Operating errors of cluster membership. */
import { isStandalone, joinByOptions } from '../../runtime/base/embedding.ts';
import { explained, type OperationError, refused } from '../../runtime/base/errors.ts';
import type { NodeId } from '../../runtime/base/ids.ts';
import type { LinkRefusal } from '../mesh/codes.ts';

export const removedHere = (node: NodeId): OperationError =>
  refused('nodeRemoved', {
    problem: `Node ${node} was removed from the cluster and is stopping.`,
    fix:
      'to reuse this machine, join with a new name and an empty data directory: ' +
      (!isStandalone() ? `${joinByOptions}.` : '"ringpost join <host:port> --token <token> --data DIR --node NAME".'),
  });

export const frameRefused = (what: string): LinkRefusal => ({
  code: 'frameRefused',
  ...explained({
    problem: `The node sent malformed data (${what}), which was discarded.`,
    fix: 'compare the versions in "ringpost cluster members". If they match, check the logs of both nodes.',
  }),
});

export const linkCut = (reason: string): LinkRefusal => ({
  code: 'linkCut',
  ...explained({
    problem: `The link to the node was closed (${reason}).`,
    fix: 'check the log of that node, and that it has enough CPU and memory.',
  }),
});
