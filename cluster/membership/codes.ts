/** Errors of a node's place in the cluster. */
import { type OperationError, refused } from '../../runtime/base/errors.ts';
import type { NodeId } from '../../runtime/base/ids.ts';
import type { LinkRefusal } from '../mesh/codes.ts';

export const removedHere = (node: NodeId): OperationError =>
  refused(
    'nodeRemoved',
    `node ${node} was removed from the cluster and stops. To use this machine again, let it join under another name with ` +
      'an empty data directory: ringpost join <host:port> --token <token> --data DIR --node NAME',
  );

export const frameRefused = (what: string): LinkRefusal => ({
  code: 'frameRefused',
  text:
    `it sent what cannot be (${what}), and nothing of that was taken. Cure: compare the versions in ringpost cluster members; ` +
    'if they are the same, see the logs of both nodes',
});

export const linkCut = (reason: string): LinkRefusal => ({
  code: 'linkCut',
  text: `its link was cut (${reason}). Cure: see the log of that node, and whether it has the processor and memory that it needs`,
});
