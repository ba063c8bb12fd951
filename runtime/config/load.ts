/**
 * Loads the configuration of a node from four sources. A later source overrides an earlier one:
 *
 *     default  <  TOML file  <  environment (RINGPOST_LOG_LEVEL)  <  --set log.level=…
 *
 * The file is the one that is named or, on request, `ringpost.toml` in the data directory. The installed node also reads
 * `/etc/ringpost/ringpost.toml`, which overrides the latter. An unknown key is an error that suggests the nearest one.
 * An invalid value is an error that names the key, its source and the allowed values, and all invalid values are
 * reported together.
 */
import { availableParallelism, hostname } from 'node:os';
import { unitWarning } from '../base/quantities.ts';
import { nearest } from '../base/suggest.ts';
import { badConfigSet, badConfigValue, dataInNodeFile, settingInConfigFile, unknownConfigKey } from './codes.ts';
import { findInstalledFile, type InstalledNode, installedNode } from './installation.ts';
import { joinVariables } from './join-variables.ts';
import { machineMemoryBytes } from './machine-memory.ts';
import { findNodeFile } from './node-file.ts';
import { type ConfigKey, type ConfigOf, type ConfigPart, keysOfParts, type Machine, variablePrefix } from './schema.ts';
import { setupVariables } from './setup-variables.ts';
import { readTomlFile } from './toml-file.ts';

export interface ConfigSources {
  /** Path of a TOML file. */
  readonly file?: string | undefined;
  /** Without `file`: the one in the data directory that the other sources name is read, when it is there. */
  readonly withNodeFile?: boolean;
  /** For tests. The default is the installed node, if this is the installed program. */
  readonly installed?: InstalledNode;
  /** `key=value`, from --set. */
  readonly sets?: readonly string[];
  /** Values that a program passes, by key. They override all other sources. */
  readonly values?: ReadonlyMap<string, Given>;
  readonly env?: Readonly<Record<string, string | undefined>>;
  /** Names of cluster-wide settings, which the caller has removed from `sets`. They are used only in error messages. */
  readonly alsoKnown?: readonly string[];
  /** Overrides of the declared defaults by key, for a command such as `quickstart`. */
  readonly defaults?: Readonly<Record<string, string | number>>;
  readonly machine?: Machine;
}

export interface LoadedConfig<Config = unknown> {
  readonly config: Config;
  /** Key -> where its value came from, for `ringpost config check`. */
  readonly sources: ReadonlyMap<string, string>;
  /** For the log: what is allowed but probably not meant. */
  readonly warnings: readonly string[];
}

interface KnownNames {
  readonly keys: readonly ConfigKey[];
  /** Names of the settings of the cluster. */
  readonly settings: readonly string[];
}

interface Given {
  readonly value: unknown;
  readonly source: string;
}

/** The keys of all subsystems. */
export interface ConfigSchema<Config> {
  /** Lists the keys in the order of their declaration. */
  keys(machine?: Machine): ConfigKey[];
  /** @throws {OperationError} any code of `codes.ts` */
  load(from?: ConfigSources): LoadedConfig<Config>;
}

export function schemaOfParts<const Parts extends readonly ConfigPart[]>(parts: Parts): ConfigSchema<ConfigOf<Parts>> {
  return {
    keys: (machine = thisMachine()) => keysOfParts(parts, machine),
    load: (from = {}) => loadConfig(parts, from) as LoadedConfig<ConfigOf<Parts>>,
  };
}

function loadConfig(parts: readonly ConfigPart[], from: ConfigSources): LoadedConfig {
  const keys = keysOfParts(parts, from.machine ?? thisMachine());
  const names = { keys, settings: from.alsoKnown ?? [] };
  const given = new Map<string, Given>();
  const warnings: string[] = [];
  for (const [key, value] of Object.entries(from.defaults ?? {}))
    given.set(known(key, 'defaults', keys), { value, source: 'default' });
  const beforeFile = new Map(given);
  if (from.file !== undefined) takeFile(from.file, names, given);
  takeEnvironment(from.env ?? {}, keys, given, warnings);
  for (const set of from.sets ?? []) takeSet(set, keys, given, names.settings);
  for (const [key, each] of from.values ?? []) given.set(known(key, each.source, keys), each);
  if (from.file === undefined && from.withNodeFile === true)
    takeNodeFiles(names, from.installed ?? installedNode(), beforeFile, given);
  const config = parsed(keys, given);
  for (const part of parts) {
    for (const [key, value] of Object.entries(part.derivedDefaults?.(config) ?? {}))
      if (!given.has(key)) put(config as Record<string, unknown>, key.split('.'), value);
  }
  for (const part of parts) part.check?.(config);
  warnings.push(
    ...parts.flatMap((part) => part.warnings?.(config, from.env ?? {}) ?? []),
    ...unitWarnings(keys, given),
  );
  return { config, warnings, sources: new Map([...given].map(([key, { source }]) => [key, source])) };
}

/** Returns the value of each key as text, with its unit where it has one. */
export function formatConfigValues(keys: readonly ConfigKey[], config: unknown): ReadonlyMap<string, string> {
  return new Map(
    keys.map(({ key, unit }) => {
      const value = key
        .split('.')
        .reduce<unknown>((section, name) => (section as Record<string, unknown>)[name], config);
      return [key, unit === undefined ? JSON.stringify(value) : unit.quantity.format(value as number)];
    }),
  );
}

export function thisMachine(): Machine {
  // A name may hold what no host name may (`Ann's laptop`): then the default must not be what fails.
  const own = hostname()
    .toLowerCase()
    .replace(/[^a-z0-9.-]/g, '-')
    .replace(/^[-.]+|[-.]+$/g, '');
  return { hostname: own === '' ? 'localhost' : own, cores: availableParallelism(), memoryBytes: machineMemoryBytes() };
}

/** Returns `key`. @throws {OperationError} `unknownConfigKey` */
function known(key: string, source: string, keys: readonly ConfigKey[], alsoKnown: readonly string[] = []): string {
  const names = keys.map((each) => each.key);
  if (names.includes(key)) return key;
  const last = key.split('.').at(-1);
  const same = names.find((name) => name.split('.').at(-1) === last) ?? null;
  // `listen` without its section: the first of that name is meant more often than the shortest.
  const near = (key.includes('.') ? null : same) ?? nearest(key, [...names, ...alsoKnown]) ?? same;
  throw unknownConfigKey(key, source, near);
}

function takeFile(path: string, names: KnownNames, given: Map<string, Given>): void {
  takeTable(readTomlFile(path), '', path, names, given);
}

/** These files depend on the data directory, so they are read last. The environment and `--set` still override them. */
function takeNodeFiles(
  names: KnownNames,
  installed: InstalledNode | null,
  beforeFile: ReadonlyMap<string, Given>,
  given: Map<string, Given>,
): void {
  const data = given.get('data')?.value ?? names.keys.find(({ key }) => key === 'data')?.field.read().value;
  if (typeof data !== 'string') return;
  const inFile = new Map<string, Given>();
  const nodeFile = findNodeFile(data);
  if (nodeFile !== undefined) {
    takeFile(nodeFile, names, inFile);
    if (inFile.has('data')) throw dataInNodeFile(nodeFile);
  }
  const installedFile = findInstalledFile(data, installed);
  if (installedFile !== undefined) takeFile(installedFile, names, inFile);
  for (const [key, value] of inFile) {
    if (given.get(key) === beforeFile.get(key)) given.set(key, value);
  }
}

function takeTable(
  table: Readonly<Record<string, unknown>>,
  prefix: string,
  path: string,
  names: KnownNames,
  given: Map<string, Given>,
): void {
  for (const [name, value] of Object.entries(table)) {
    const key = `${prefix}${name}`;
    const isSection = [...names.keys.map((each) => each.key), ...names.settings].some((each) =>
      each.toLowerCase().startsWith(`${key.toLowerCase()}.`),
    );
    if (isSection && typeof value === 'object' && value !== null && !Array.isArray(value)) {
      takeTable(value as Record<string, unknown>, `${key}.`, path, names, given);
    } else if (names.settings.includes(key) && !names.keys.some((each) => each.key === key)) {
      throw settingInConfigFile(key, path);
    } else {
      const properCase = names.keys.find((each) => each.key.toLowerCase() === key.toLowerCase())?.key ?? key;
      given.set(known(properCase, path, names.keys), { value, source: path });
    }
  }
}

/** These variables are not keys. The command line reads the first three to reach a remote node. */
const otherVariables: readonly string[] = [
  'RINGPOST_URL',
  'RINGPOST_TOKEN',
  'RINGPOST_CACERT',
  ...joinVariables,
  ...setupVariables,
];

/**
 * An unknown variable is only a warning, because other software sets variables with this prefix: Kubernetes sets
 * RINGPOST_PORT_25_TCP for a service called ringpost.
 */
function takeEnvironment(
  env: Readonly<Record<string, string | undefined>>,
  keys: readonly ConfigKey[],
  given: Map<string, Given>,
  warnings: string[],
): void {
  for (const [variable, value] of Object.entries(env)) {
    if (!variable.startsWith(variablePrefix) || value === undefined || otherVariables.includes(variable)) continue;
    const found = keys.find((each) => each.variable === variable);
    if (found !== undefined) {
      given.set(found.key, { value, source: variable });
      continue;
    }
    const near = nearest(variable, [...keys.map((each) => each.variable), ...joinVariables, ...setupVariables]);
    warnings.push(`Ignoring unknown environment variable ${variable}.${near === null ? '' : ` Did you mean ${near}?`}`);
  }
}

function takeSet(
  set: string,
  keys: readonly ConfigKey[],
  given: Map<string, Given>,
  alsoKnown: readonly string[],
): void {
  const equals = set.indexOf('=');
  if (equals <= 0) throw badConfigSet(set);
  const key = known(set.slice(0, equals).trim(), '--set', keys, alsoKnown);
  given.set(key, { value: set.slice(equals + 1).trim(), source: '--set' });
}

function parsed(keys: readonly ConfigKey[], given: ReadonlyMap<string, Given>): unknown {
  const config: Record<string, unknown> = {};
  const problems: string[] = [];
  for (const { key, field, isSecret } of keys) {
    const { value, source } = given.get(key) ?? { value: undefined, source: 'default' };
    const result = field.read(value);
    const shown = isSecret === true ? 'the given value' : JSON.stringify(value);
    if (result.problem === undefined) put(config, key.split('.'), result.value);
    else problems.push(`${source}: ${key} cannot be ${shown}: ${result.problem}.`);
  }
  if (problems.length > 0) throw badConfigValue(problems.join('\n'));
  return config;
}

function put(tree: Record<string, unknown>, [name = '', ...rest]: readonly string[], value: unknown): void {
  if (rest.length > 0) put((tree[name] ??= {}) as Record<string, unknown>, rest, value);
  else tree[name] = value;
}

function unitWarnings(keys: readonly ConfigKey[], given: ReadonlyMap<string, Given>): string[] {
  return keys.flatMap(({ key, unit }) => {
    const value = given.get(key)?.value;
    if (unit === undefined || (typeof value !== 'string' && typeof value !== 'number')) return [];
    const warning = unitWarning(unit.quantity, String(value), unit.max);
    return warning === null ? [] : [`${key}: ${warning}`];
  });
}
