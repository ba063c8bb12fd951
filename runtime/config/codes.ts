/** Errors in the configuration of a node. All of them need the operator, so none is transient. */
import { type Explanation, type OperationError, refused } from '../base/errors.ts';

export const unknownConfigKey = (key: string, source: string, near: string | null): OperationError =>
  refused('unknownConfigKey', {
    problem: `${source}: unknown configuration key ${key}.`,
    fix: near === null ? 'run "ringpost config describe" to list the keys.' : `did you mean ${near}?`,
  });

export const settingInConfigFile = (key: string, path: string): OperationError =>
  refused('unknownConfigKey', {
    problem: `${path}: ${key} is a cluster-wide setting, not a configuration key.`,
    fix: `remove it from the file and run "ringpost set ${key} VALUE".`,
  });

export const badConfigValue = (message: string | Explanation): OperationError => refused('badConfigValue', message);

export const badConfigSet = (text: string): OperationError =>
  refused('badConfigSet', {
    problem: `--set ${text} is not of the form key=value.`,
    fix: 'write it like --set log.level=debug.',
  });

export const configFileUnreadable = (path: string, cause: unknown): OperationError =>
  refused('configFileUnreadable', `Cannot read ${path}: ${cause instanceof Error ? cause.message : String(cause)}`);

export const badConfigFile = (path: string, problem: string): OperationError =>
  refused('badConfigFile', `${path} is not valid TOML: ${problem}`);

export const dataInNodeFile = (path: string): OperationError =>
  refused('dataInNodeFile', {
    problem: `${path} is inside the data directory, so it cannot set the key "data".`,
    fix: 'remove that key from the file, and name the directory with --data DIR.',
  });

export const firstSettingsDamaged = (path: string): OperationError =>
  refused('firstSettingsDamaged', {
    problem: `${path} is not a valid list of settings.`,
    fix: 'delete the file, start the node, and apply the settings with "ringpost set".',
  });
