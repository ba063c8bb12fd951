/** Stops a Node that is too old for the package `ringpost-runtime`, which has no Node of its own. Runs on Node 20 too. */
import { isSupportedNode, nodeMajorMin, nodeMinorMin } from './node-version.mjs';

if (!isSupportedNode) {
  const problem = `ringpost-runtime needs Node ${nodeMajorMin}.${nodeMinorMin} or newer, and this is ${process.version}.`;
  throw Object.assign(new Error(`${problem} Fix: install a newer Node.`), { code: 'nodeTooOld', transient: false });
}
