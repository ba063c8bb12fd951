#!/usr/bin/env node
/** The launcher of the command `ringpost-runtime`. It sets the options of a backup, then loads `library/command/main.ts`. */
import './require-node.mjs';
import { backupFlags, lowerPriority, tunedEnvironment } from './process-options.mjs';
import { programName } from './program-name.mjs';

const [, script, ...words] = process.argv;
const [command] = words;

if (command === 'backup' && words.includes('create')) lowerPriority();

// The options only apply at startup, so the process replaces itself, keeping its PID and streams.
if (['backup', 'restore'].includes(command) && backupFlags.some((flag) => !process.execArgv.includes(flag))) {
  const line = [process.execPath, ...process.execArgv, ...backupFlags, script, ...words];
  process.execve?.(process.execPath, line, tunedEnvironment(true));
}

process.env._RINGPOST_PROGRAM = programName(script, 'ringpost-runtime');
await import('../runtime/threads/quick-loading.ts');
await import('../library/command/main.ts');
