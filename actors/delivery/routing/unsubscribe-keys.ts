/** Reads the keys of unsubscribe links from the setting `unsubscribe.secret`. The first link creates the secret. */
import type { AskOptions } from '../../../runtime/actor/actor.ts';
import type { Clock } from '../../../runtime/base/clock.ts';
import { randomText } from '../../../runtime/base/ids.ts';
import type { Random } from '../../../runtime/base/random.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { clusterSettings } from '../../base/settings/protocol.ts';
import { type TokenKey, tokenKeyOf } from './unsubscribe-token.ts';

const secretKey = 'unsubscribe.secret';
const options: AskOptions = { principal: { kind: 'node', id: 'unsubscribe' }, timeoutMs: 10_000 };
const knownMsMax = 10_000;

/** @throws {OperationError} transient, if the settings cannot be read */
export async function readTokenKeys(core: CoreApi): Promise<TokenKey[]> {
  const settings = await core.query(clusterSettings, { kind: 'all', withSecrets: true } as const, options);
  return (settings[secretKey]?.value.match(/\S+/g) ?? []).map(tokenKeyOf);
}

async function readOrCreateKey(core: CoreApi, random: Random): Promise<TokenKey> {
  const [key] = await readTokenKeys(core);
  if (key !== undefined) return key;
  const setting = { key: secretKey, value: randomText(random, 40) };
  // Of several nodes that seed at once, one wins. A setting that the operator has reset can only be set.
  const { kept } = await core.ask(clusterSettings, { kind: 'seed', settings: [setting] } as const, options);
  if (kept.some(({ value }) => !value)) await core.ask(clusterSettings, { kind: 'set', ...setting } as const, options);
  return (await readTokenKeys(core))[0] ?? tokenKeyOf(setting.value);
}

/** Returns a function that gives the key for new links, and asks the cluster at most every ten seconds. */
export function sealingKeySource(core: CoreApi, clock: Clock, random: Random): () => Promise<TokenKey> {
  let known: { readonly key: Promise<TokenKey>; readonly untilMs: number } | null = null;
  return () => {
    if (known === null || known.untilMs <= clock.monotonicMs()) {
      known = { key: readOrCreateKey(core, random), untilMs: clock.monotonicMs() + knownMsMax };
      // The callers that wait get the failure, and the next one tries again.
      known.key.catch(() => (known = null));
    }
    return known.key;
  };
}
