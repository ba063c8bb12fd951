/**
 * The node of a system-wide installation, from the Debian package or the tarball's installer.
 *
 * Only the installed program uses that node by default. A clone or an npm install on the same machine does not, so that a trial or a
 * test cannot reach real mail by accident.
 */
import { existsSync, realpathSync } from 'node:fs';
import { resolve } from 'node:path';
import { OperationError } from '../base/errors.ts';
import { readTomlFile } from './toml-file.ts';

export const installLayout = {
  programDirectory: '/usr/lib/ringpost',
  configFile: '/etc/ringpost/ringpost.toml',
  dataDirectory: '/var/lib/ringpost',
  /** Belongs to the service user, so that `setup` can create the store key. The unit lets the service only read it. */
  keyDirectory: '/etc/ringpost/keys',
  cacheDirectory: '/var/cache/ringpost',
  runtimeDirectory: '/run/ringpost',
  /** The name of both the user and the group. */
  user: 'ringpost',
} as const;

export interface InstalledNode {
  /** The operator's file. It need not exist. */
  readonly configFile: string;
  /** An absolute path. */
  readonly dataDirectory: string;
}

export const isInstalledProgram: boolean = import.meta.url.startsWith(`file://${installLayout.programDirectory}/`);

/** Returns null unless this is the installed program. @throws {OperationError} `badConfigFile` */
export function installedNode(): InstalledNode | null {
  return isInstalledProgram ? readInstalledNode(installLayout.configFile) : null;
}

/** @throws {OperationError} `badConfigFile` */
export function readInstalledNode(configFile: string): InstalledNode {
  let data: unknown;
  try {
    data = readTomlFile(configFile)['data'];
  } catch (error) {
    // A user who cannot read the file may still run a node elsewhere. Loading the installed node's configuration reports it.
    if (!(error instanceof OperationError) || error.code !== 'configFileUnreadable') throw error;
  }
  // The service runs in the root directory, so a relative path must not depend on where a command is typed.
  return { configFile, dataDirectory: typeof data === 'string' ? resolve('/', data) : installLayout.dataDirectory };
}

/** Whether `dataDirectory` is that of the installed node. */
export function isInstalledData(dataDirectory: string, node: InstalledNode | null = installedNode()): boolean {
  return node !== null && realPathOf(dataDirectory) === realPathOf(node.dataDirectory);
}

function realPathOf(path: string): string {
  try {
    return realpathSync(path);
  } catch {
    // The directory does not exist yet, or this user cannot reach it.
    return resolve(path);
  }
}

/** Returns the operator's file if it exists and applies to the node in `dataDirectory`. */
export function findInstalledFile(dataDirectory: string, node: InstalledNode | null): string | undefined {
  return isInstalledData(dataDirectory, node) && existsSync(node!.configFile) ? node!.configFile : undefined;
}

/** Returns the shell command that starts the node in `dataDirectory`, for messages. */
export function startCommandFor(dataDirectory: string): string {
  return isInstalledData(dataDirectory)
    ? 'sudo systemctl enable --now ringpost'
    : `ringpost start --data ${dataDirectory}`;
}
