/** Reads how long mailboxes keep discarded mail, because an actor cannot read settings. */
import type { AskOptions } from '../../runtime/actor/actor.ts';
import { fallback } from '../../runtime/base/errors.ts';
import { clusterPort } from '../../runtime/node/cluster-port.ts';
import type { CoreApi } from '../../runtime/threads/core-api.ts';
import { clusterSettings } from '../base/settings/protocol.ts';
import { keepDeletedKey } from '../user-data/mailbox/protocol.ts';

/** Returns `Discard.keepMs`, or null while an older node may lead a mailbox. It would show withheld mail to the owner. */
export async function discardKeepMs(
  core: Pick<CoreApi, 'query' | 'inspect'>,
  { principal }: Pick<AskOptions, 'principal'>,
): Promise<number | null> {
  const isSupported = await clusterPort.requireFeature
    .call(core, '0.3.0')
    // A core without a cluster has no older nodes.
    .catch(fallback(null, 'unknownTopic'))
    .then(() => true, fallback(false, 'featureOff'));
  if (!isSupported) return null;

  const { value } = await core.query(clusterSettings, { kind: 'one', key: keepDeletedKey }, { principal });
  return Number(value);
}
