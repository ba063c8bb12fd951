/** Reads what SRS needs from the settings actor: the secrets of the cluster and its domains. The first use creates a secret. */
import type { AskOptions } from '../../../runtime/actor/actor.ts';
import { randomText } from '../../../runtime/base/ids.ts';
import type { Random } from '../../../runtime/base/random.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { clusterSettings } from '../../base/settings/protocol.ts';

export interface SrsKeys {
  /** The first one signs, and all verify. Empty until the cluster has rewritten a sender. */
  readonly secrets: readonly string[];
  readonly domains: readonly string[];
}

const srsSecretKey = 'forward.srsSecret';
const options: AskOptions = { principal: { kind: 'node', id: 'srs' }, timeoutMs: 2_000 };

/** @throws {OperationError} transient, if the settings cannot be read */
export async function readSrsKeys(core: CoreApi, secretKey = srsSecretKey): Promise<SrsKeys> {
  const [settings, domains] = await Promise.all([
    core.query(clusterSettings, { kind: 'all', withSecrets: true } as const, options),
    core.query(clusterSettings, { kind: 'domains' } as const, options),
  ]);
  return { secrets: settings[secretKey]?.value.match(/\S+/g) ?? [], domains };
}

/** As `readSrsKeys`, but creates a secret if there is none. Signed return paths use it with a setting of their own. */
export async function readOrCreateSrsKeys(core: CoreApi, random: Random, secretKey = srsSecretKey): Promise<SrsKeys> {
  const keys = await readSrsKeys(core, secretKey);
  if (keys.secrets.length > 0) return keys;
  const setting = { key: secretKey, value: randomText(random, 40) };
  // Of several nodes that seed at once, one wins. A setting that the operator has reset can only be set.
  const { kept } = await core.ask(clusterSettings, { kind: 'seed', settings: [setting] } as const, options);
  if (kept.some(({ value }) => !value)) await core.ask(clusterSettings, { kind: 'set', ...setting } as const, options);
  return await readSrsKeys(core, secretKey);
}
