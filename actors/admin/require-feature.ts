/** Keeps an admin command from writing what a node of an earlier version would misread. */
import { clusterPort } from '../../runtime/node/cluster-port.ts';
import type { FeatureFlag } from '../../runtime/node/feature-flags.ts';
import type { AdminContext } from './admin-context.ts';
import { ifUnknown } from './directory.ts';

/** @throws {OperationError} `featureOff` until all nodes support the feature */
export async function requireFeature({ core }: Pick<AdminContext, 'core'>, name: FeatureFlag): Promise<void> {
  await clusterPort.requireFeature.call(core, name).catch(ifUnknown);
}
