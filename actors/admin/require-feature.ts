/** Keeps an admin command from writing what a node of an earlier version would misread. */
import { errorData } from '../../runtime/base/errors.ts';
import { clusterPort } from '../../runtime/node/cluster-port.ts';
import type { FeatureFlag } from '../../runtime/node/feature-flags.ts';
import type { AdminContext } from './admin-context.ts';
import { ifUnknown } from './directory.ts';

/** @throws {OperationError} `featureOff` until all nodes support the feature */
export async function requireFeature({ core }: Pick<AdminContext, 'core'>, name: FeatureFlag): Promise<void> {
  await clusterPort.requireFeature.call(core, name).catch(ifUnknown);
}

export async function hasFeature(context: Pick<AdminContext, 'core'>, name: FeatureFlag): Promise<boolean> {
  try {
    await requireFeature(context, name);
    return true;
  } catch (error) {
    if (errorData(error).code !== 'featureOff') throw error;
    return false;
  }
}
