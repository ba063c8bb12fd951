/** `ringpost join --cluster-defaults`: the name, the store key, the mesh listener and the client listeners of a node that is given only a host name. */
import { OperationError, problemOf } from '../../../runtime/base/errors.ts';
import { defaultKeyFile } from '../../../runtime/cli/first-store-key.ts';
import { type KeyValues, requireSavable, saveKeys, setsOf, unsetOf } from '../../../runtime/config/edit-file.ts';
import type { LoadedConfig } from '../../../runtime/config/load.ts';
import { findNodeFile, isNodeFileOwn } from '../../../runtime/config/node-file.ts';
import { holdsNode } from '../../../runtime/store/data-header-file.ts';
import type { SharedListeners } from '../../identity/join-protocol.ts';
import type { JoinOrder } from './forming.ts';

/** The application's part of the defaults. */
export interface JoinDefaults {
  /** Values for keys that are not set. */
  readonly values: KeyValues;
  /** The keys that may be copied from a member. */
  readonly listenerKeys: readonly string[];
  /** Used if the member sends no listeners. */
  readonly usualListeners: KeyValues;
  /** @throws {OperationError} `hostnameNeeded` */
  readonly requireHostname: (loaded: LoadedConfig<{ readonly hostname: string }>) => void;
  /** The last line that the command prints. */
  readonly nextStep: string;
}

export interface TakenDefaults {
  /** The values that were saved, by key. */
  readonly listeners: Readonly<Record<string, string>>;
  readonly notes: readonly string[];
}

export const nodeNameOf = (hostname: string): string => hostname.toLowerCase().replace(/\..*/, '').slice(0, 32);

/** Completes the order with what must be known before a member is asked. @throws {OperationError} `hostnameNeeded` */
export function withDefaults(order: JoinOrder): JoinOrder {
  const { configSchema, sources, joinDefaults } = order;
  const loaded = configSchema.load(sources);
  if (order.role !== 'witness') joinDefaults?.requireHostname(loaded);
  requireSavable(configSchema, sources);
  const { data, hostname, node } = loaded.config;
  const source = loaded.sources.get('node.id');
  // A generated file has the name of an attempt that failed, perhaps for a mistyped host name.
  const isNamed = source !== undefined && !(source === findNodeFile(data) && isNodeFileOwn(data));
  const defaults = new Map(joinDefaults && unsetOf(joinDefaults.values, loaded));
  const newKeyFile = holdsNode(data) ? null : defaultKeyFile(loaded);
  if (newKeyFile !== null) defaults.set('store.keyFile', newKeyFile);
  return {
    ...order,
    takesDefaults: true,
    createsKey: newKeyFile !== null,
    node: order.node ?? (isNamed ? node.id : nodeNameOf(hostname)),
    sources: { ...sources, sets: [...(sources.sets ?? []), ...setsOf(defaults)] },
  };
}

/** Saves the member's listeners for the keys that are not set. `offered` is absent if the member is too old, or a witness. */
export function saveListeners(order: JoinOrder, offered: SharedListeners | undefined): TakenDefaults {
  const { configSchema, sources, joinDefaults } = order;
  const loaded = configSchema.load(sources);
  const usual = new Map(joinDefaults?.usualListeners);
  const shared = offered ?? Object.fromEntries(usual);
  const notes =
    offered === undefined ? ['The member did not send its listeners, so this node uses the usual ports.'] : [];
  const values = new Map<string, string>();
  for (const key of (joinDefaults?.listenerKeys ?? []).filter((each) => !loaded.sources.has(each))) {
    const value = shared[key];
    if (value === undefined) continue;
    const obstacle = value === null ? 'The member listens on an address of its own.' : problemWith(order, key, value);
    if (obstacle !== null) notes.push(`${key} is off. ${obstacle} Set it in the configuration file of this node.`);
    const taken = value === null || obstacle !== null ? 'off' : value;
    // Without this value, a later `setup` would open the usual port.
    if (taken !== 'off' || usual.has(key)) values.set(key, taken);
  }
  saveKeys(sources, loaded.config.data, values);
  return { listeners: Object.fromEntries(values), notes };
}

/** A newer member may use a form that this version does not know. */
function problemWith({ configSchema, sources }: JoinOrder, key: string, value: string): string | null {
  try {
    configSchema.load({ ...sources, sets: [...(sources.sets ?? []), `${key}=${value}`] });
    return null;
  } catch (error) {
    if (!(error instanceof OperationError)) throw error;
    return problemOf(error.data);
  }
}
