/**
 * Decides whether a command may ask an optional question. Scripts run in terminals too, and reading from one can break them.
 * Nothing is read here. A check that this system cannot make counts as passed.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';

const statFile = '/proc/self/stat';
const probeMsMax = 2_000;

export const isTerminalFree = (): boolean => process.stdout.isTTY === true && !isInBackground() && !hasWaitingInput();

/** A read in the background, as under `timeout`, stops the process with SIGTTIN. No timer fires after that. */
function isInBackground(): boolean {
  if (!existsSync(statFile)) return false;

  const stat = readFileSync(statFile, 'latin1');
  // The fields `pgrp` and `tpgid` of proc(5). The second is -1 without a controlling terminal.
  const [, , group, , , foregroundGroup] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return foregroundGroup !== '-1' && foregroundGroup !== group;
}

/** A line that was pasted, or sent by `ssh -tt`, is the shell's next command. Node cannot poll for it without consuming it. */
function hasWaitingInput(): boolean {
  const { status } = spawnSync('/bin/bash', ['-c', 'read -t 0'], {
    stdio: ['inherit', 'ignore', 'ignore'],
    env: {},
    timeout: probeMsMax,
  });
  return status === 0;
}
