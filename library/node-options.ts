/** Checks the options of `startNode`, and turns them into a configuration and a logger. It writes nothing. */
import { networkInterfaces } from 'node:os';
import { resolve } from 'node:path';
import { inspect } from 'node:util';
import { meshAddress } from '../cluster/mesh/advertised-address.ts';
import { OperationError, refused } from '../runtime/base/errors.ts';
import { safeText } from '../runtime/base/safe-text.ts';
import { nearest } from '../runtime/base/suggest.ts';
import { formatHostPort, parseHostPort } from '../runtime/config/host-ports.ts';
import { secretCharactersMin } from '../runtime/config/join-variables.ts';
import { type ConfigSources, thisMachine } from '../runtime/config/load.ts';
import type { LogFields, Logger, LogLine } from '../runtime/observe/logger.ts';
import { holdsNode, readDataHeader, requireApplication } from '../runtime/store/data-directory.ts';
import { advised, advisedFields } from './advice.ts';
import { configSchema, type LibraryConfig } from './config.ts';
import type { JoinOptions, LogEntry, NodeOptions } from './node-types.ts';

export const badNodeOption = (problem: string, fix: string): OperationError =>
  refused('badNodeOption', { problem: `startNode: ${problem}.`, fix: `${fix}.` });

interface OptionRule {
  readonly form: string;
  readonly isValid: (value: unknown) => boolean;
  readonly isRequired?: true;
  /** The configuration key that the option sets. */
  readonly key?: string;
}

const isText = (value: unknown): value is string => typeof value === 'string';
const isFunction = (value: unknown): boolean => typeof value === 'function';
const isRecord = (value: unknown): boolean => Object.prototype.toString.call(value) === '[object Object]';

const rules: Readonly<Record<keyof NodeOptions, OptionRule>> = {
  kinds: { form: 'an array with the results of defineActor', isValid: Array.isArray, isRequired: true },
  data: {
    form: "the path of a directory, such as './data'",
    isValid: (path) => isText(path) && path !== '',
    isRequired: true,
    key: 'data',
  },
  listen: { form: "an address such as '10.0.0.1:2580'", isValid: isText, key: 'mesh.listen' },
  seeds: { form: "an array of addresses such as ['10.0.0.1:2580']", isValid: Array.isArray, key: 'mesh.seeds' },
  token: { form: 'the string that "ringpost token create" prints', isValid: isText },
  join: { form: "an object such as { peers: ['10.0.0.1:2580', '10.0.0.2:2580'], secret }", isValid: isRecord },
  clients: { form: "an object such as { listen: '10.0.0.1:2590', tokens: [token] }", isValid: isRecord },
  nodeId: { form: "a name such as 'n2'", isValid: isText, key: 'node.id' },
  config: { form: "an object such as { 'node.zone': 'a' }", isValid: isRecord },
  runEffects: { form: 'true or false', isValid: (value) => typeof value === 'boolean' },
  log: { form: 'a function', isValid: isFunction },
  onFatal: { form: 'a function', isValid: isFunction },
};

const optionNames = Object.keys(rules) as (keyof NodeOptions)[];

/** @throws {OperationError} `badNodeOption` */
export function checkOptions(options: NodeOptions): void {
  if (!isRecord(options))
    throw badNodeOption('the options are not an object', "call startNode({ kinds, data: './data' })");
  for (const name of Object.keys(options)) {
    if (!Object.hasOwn(rules, name))
      throw badNodeOption(`unknown option ${name}`, `use ${nearest(name, optionNames) ?? optionNames.join(', ')}`);
  }
  for (const name of optionNames) {
    const [value, { form, isValid, isRequired }] = [options[name], rules[name]];
    if (value === undefined ? isRequired : !isValid(value))
      throw badNodeOption(`the option ${name} is ${value === undefined ? 'missing' : 'invalid'}`, `pass ${form}`);
  }
  if (options.join !== undefined) checkJoin(options.join, options);
  for (const [key, value] of Object.entries(options.config ?? {})) {
    const name = /^join\.(?:peers|self|secret)$/.test(key)
      ? 'join'
      : optionNames.find((each) => rules[each].key === key);
    if (name !== undefined) throw badNodeOption(`config cannot set ${key}`, `use the option ${name}`);
    if (isRecord(value))
      throw badNodeOption(`config.${key} is an object`, "write each key in full, as in { 'node.zone': 'a' }");
    if (![value].flat().every((each) => ['string', 'number', 'boolean', 'undefined'].includes(typeof each)))
      throw badNodeOption(
        `the value of ${key} is invalid`,
        'pass a string, a number, a boolean or an array of strings',
      );
    if (key === 'join.clusterDefaults')
      throw badNodeOption(`${key} applies only to "ringpost start"`, 'remove the key');
    if (value !== undefined) requireKnownKey(key);
  }
}

function checkJoin({ peers, secret, self, ...others }: JoinOptions, { token = '' }: NodeOptions): void {
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) throw badNodeOption(`unknown option join.${unknown}`, 'use peers, secret and self');
  if (!Array.isArray(peers) || peers.length === 0 || !peers.every((peer) => isText(peer) && parseHostPort(peer)))
    throw badNodeOption(
      `join.peers is ${inspect(peers)}`,
      "pass the addresses of all nodes, such as ['10.0.0.1:2580', '10.0.0.2:2580', '10.0.0.3:2580']",
    );
  if (self !== undefined && !peers.includes(self))
    throw badNodeOption(`join.self (${inspect(self)}) is not in join.peers`, `pass one of ${peers.join(', ')}`);
  if (!isText(secret) || secret.trim().length < secretCharactersMin)
    throw badNodeOption(
      `join.secret is missing, or is not a string of at least ${secretCharactersMin} characters`,
      'give all peers the same secret, such as the output of "openssl rand -hex 32"',
    );
  if (token !== '') throw badNodeOption('both join and token are set', 'remove token, which peers do not need');
}

/** Finds this node among its peers, so that all can have the same options. @throws {OperationError} `badNodeOption` */
function ownEntryOf({ peers }: JoinOptions, { listen = '', config }: NodeOptions): string {
  if (peers.includes(listen)) return listen;

  const name = String(config?.['hostname'] ?? thisMachine().hostname).toLowerCase();
  const addresses = Object.values(networkInterfaces()).flatMap((each = []) => each.map(({ address }) => address));
  const isOwn = (host: string): boolean =>
    addresses.includes(host) || `${host}.`.startsWith(`${name}.`) || name.startsWith(`${host}.`);
  const [own, ...more] = peers.map((peer) => parseHostPort(peer)!).filter(({ host }) => isOwn(host.toLowerCase()));
  if (own !== undefined && more.length === 0) return formatHostPort(own);

  throw badNodeOption(
    `${own === undefined ? 'no' : 'more than one'} entry of join.peers has the name (${name}) or an address of this machine`,
    `set join.self to the entry of this node, which is one of ${peers.join(', ')}`,
  );
}

/** The loader's own fix names "ringpost config describe", which lists the keys of the mail server. */
function requireKnownKey(key: string): void {
  const keys = configSchema.keys().map((each) => each.key);
  // The loader suggests a key that is similar or has the same last part.
  const last = key.split('.').at(-1);
  if (keys.some((each) => each.split('.').at(-1) === last) || nearest(key, keys) !== null) return;

  const sections = [...new Set(keys.filter((each) => each.includes('.')).map((each) => each.split('.')[0]))];
  throw refused('unknownConfigKey', {
    problem: `startNode, option config: unknown configuration key ${key}.`,
    fix:
      key === 'copies.count'
        ? 'remove it, and run "ringpost set copies.count COUNT" when the nodes have joined.'
        : `use the keys of ${sections.join(', ')}.`,
  });
}

/** An unset environment variable must not turn the backups off silently. */
export function backupWarnings({ config = {} }: NodeOptions): string[] {
  const key = Object.keys(config).find((each) => each.startsWith('backup.') && config[each]);
  if (key === undefined || config['backup.target']) return [];

  return [`${key} is set, but no backup is scheduled without backup.target`];
}

/**
 * Returns the sources of the configuration. They include no file and no environment variable, so that several nodes can share a process.
 * @throws {OperationError} `badNodeOption`, `badConfigValue`, `unknownConfigKey`, `dataForeign`
 */
export function configSourcesOf(options: NodeOptions): ConfigSources {
  const values = new Map<string, { value: unknown; source: string }>();
  const set = (key: string | undefined, value: unknown, option: string): void => {
    if (key !== undefined && value !== undefined) values.set(key, { value, source: `startNode, option ${option}` });
  };
  for (const [key, value] of Object.entries(options.config ?? {})) set(key, value, 'config');
  for (const name of optionNames) set(rules[name].key, options[name], name);
  // The application may change its working directory.
  set('data', resolve(options.data), 'data');
  const { join } = options;
  set('join.peers', join?.peers, 'join');
  set('join.self', join && (join.self ?? ownEntryOf(join, options)), 'join');
  // In a group, the default follows from `join.self`.
  const sources = { values, defaults: join === undefined ? { 'mesh.listen': 'off' } : {} };
  const { config } = configSchema.load(sources);
  if (config.store.keyFile !== '') set('store.keyFile', resolve(config.store.keyFile), 'config');
  if (config.mesh.listen.some(({ port }) => port === 0))
    throw badNodeOption('listen has the port 0, but other nodes must know the port', 'choose a fixed port');
  requireApplication(config.data, 'library');
  // A group may have given the node another name than `nodeId`. `asGroupMember` reads it.
  if (join !== undefined) return sources;

  const storedId = holdsNode(config.data) ? readDataHeader(config.data).nodeId : undefined;
  if (storedId !== undefined && options.nodeId !== undefined && config.node.id !== storedId)
    throw badNodeOption(
      `nodeId is ${config.node.id}, but ${config.data} holds the node ${storedId}`,
      'omit nodeId, or give each node its own directory',
    );
  set('node.id', options.nodeId ?? storedId ?? defaultNodeId(config), 'nodeId');
  return sources;
}

/** The name must be the same when an interrupted join is repeated. Generated host names differ at their end, so that part is kept. */
function defaultNodeId(config: LibraryConfig): string {
  const address = parseHostPort(meshAddress(config) ?? '');
  if (config.mesh.seeds.length === 0 || address === null) return config.node.id;
  return `${config.hostname.toLowerCase().replace(/\..*/, '')}-${address.port}`.slice(-32).replace(/^-+/, '');
}

export function loggerOf(
  base: LogFields & { readonly node: string },
  sink: NodeOptions['log'] = printProblems,
): Logger {
  const lineOf =
    (level: LogEntry['level']): LogLine =>
    (fields, text) => {
      const entry = { ...advisedFields(fields), ...base, level, text: advised(text) };
      try {
        sink(entry);
      } catch (err) {
        // The caller may be in the middle of a commit.
        printProblems({ ...entry, level: 'error', text: `the log function failed for: ${text}`, err });
      }
    };
  return {
    debug: () => undefined,
    info: lineOf('info'),
    warn: lineOf('warn'),
    error: lineOf('error'),
    fatal: lineOf('fatal'),
    child: (fields) => loggerOf({ ...base, ...fields }, sink),
    flush: () => undefined,
  };
}

/** On a busy machine, any turn can be reported as slow. Only a delay that could cause a failover is worth a line. */
const printedDelayMsMin = 200;

function detailOf({ err, effect, kind, key, reason }: LogEntry): string {
  if (err !== undefined) return `\n${err instanceof OperationError ? err.message : inspect(err)}`;
  return isText(effect) && isText(reason) ? `\neffect ${effect} of ${String(kind)} ${String(key)}: ${reason}` : '';
}

function printProblems(entry: LogEntry): void {
  const { level, node, text, tookMs } = entry;
  if (level === 'info' || (level === 'warn' && Number(tookMs) < printedDelayMsMin)) return;
  // Unlike the stream, the console survives a closed pipe.
  console.error(safeText(`ringpost ${node} ${level}: ${text}${detailOf(entry)}`, '\n'));
}
