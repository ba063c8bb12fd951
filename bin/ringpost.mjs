#!/usr/bin/env node
/**
 * The `ringpost` command, before it knows which Node it runs on.
 *
 * Promises: Ringpost runs on Node 24 or newer. An older Node hands over to the one that came along as an optional
 * dependency: same arguments, same standard streams, signals passed on, same end (exit status or signal).
 * Leaves to others: everything else (`runtime/main.ts`). Plain JavaScript for Node 20, so no newer syntax here.
 */
import { spawn } from 'node:child_process';
import module, { createRequire } from 'node:module';
import { availableParallelism, constants } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { cLibraryProblem } from './c-library.mjs';
import { cacheDirectory } from './cache-directory.mjs';

const nodeMajorMin = 24;
/**
 * For the commands that run a node. V8 sizes its heaps for a program that holds what it allocates; a mail is let go within
 * milliseconds. Left alone, each edge marks its whole heap thrice a second, and semi-spaces of 16 MB fill with the dead.
 * With the first three a mail costs a fifth less CPU and a third less memory (50 sessions, 10 KiB: 484 -> 381 us, 312 -> 205 MB).
 * That was with 128 MB and 150 %, with which a node of 100,000 accounts held more than 400 MB. With 64 and 80 three nodes held a third less,
 * and a mail cost them a tenth more CPU or so: so a small heap has a little more room than that.
 *
 * The fourth is about buffers, which lie outside the heap: V8 else marks all of it for each 64 MB of them, dead ones included. Nodes that
 * pass mails of 100 KiB to each other did so twice a second: 8.2 -> 6.1 ms of CPU a mail on all three, 213 -> 274 mails a second.
 *
 * The fifth: where much of what a line of code made has once outlived a collection, as the rows of a slow checkpoint do, V8 makes all of it
 * in the old generation from then on, where it keeps alive what it points to. Without that a node of three promotes 3.4 % of what it
 * allocates, not 5.7.
 *
 * The pool collects garbage and compiles beside all threads of a node, with four threads of its own whatever the machine has. On two cores
 * they only take turns: three nodes there took 773 mails a second with four, and 883 with one.
 */
const v8Flags = [
  '--initial-heap-size=80',
  '--max-semi-space-size=8',
  '--heap-growing-percent=80',
  '--external-memory-accounted-in-global-limit',
  '--no-allocation-site-pretenuring',
  `--v8-pool-size=${Math.max(1, Math.min(4, availableParallelism() - 1))}`,
];
/**
 * Of glibc, which gives every few threads an arena of their own, and each keeps what it once held: with two of them a node
 * that fills a queue holds 413 MiB, without 520. Of the largest arena the free end is given back (left alone, the bound for
 * that grows to 64 MB). With both, and heaps that grow by a fifth instead of fourfold once they are large
 * (`resting-heap.ts`), such a node holds 410 MB where it held 517. Whoever sets it himself knows why.
 *
 * The numbers above are of a bound of 1 MB for that free end. It is 16 MB now: with 1 MB, memory that had just been given back was
 * paged in anew for the next mail: 5.1 -> 4.5 ms of CPU for one of 100 KiB on three nodes, and 557 -> 626 MB each under such load.
 */
const mallocSettings = {
  MALLOC_ARENA_MAX: '2',
  MALLOC_TRIM_THRESHOLD_: '16777216',
  MALLOC_MMAP_THRESHOLD_: '262144',
};
const nodeCommands = ['start', 'quickstart'];
/** These create or open a data directory, so they need the storage engine. */
const storageCommands = [...nodeCommands, 'init', 'join', 'drill'];
const here = fileURLToPath(import.meta.url);

const words = process.argv.slice(2);
const command = words.find((word) => !word.startsWith('-'));
const flags = nodeCommands.includes(command) ? v8Flags : [];

const problem = storageCommands.includes(command) ? await cLibraryProblem() : null;
if (problem !== null) fail(problem);

if (Number.parseInt(process.versions.node, 10) >= nodeMajorMin) await runHere();
else runOn(bundledNode());

async function runHere() {
  // The heaps are there already, so the process begins again, as itself: same id, same streams. Where that is not to be
  // had, the node runs all the same.
  if (flags.some((flag) => !process.execArgv.includes(flag)) && typeof process.execve === 'function') {
    const line = [process.execPath, ...process.execArgv, ...flags, here, ...words];
    process.execve(process.execPath, line, environment());
  }
  enableCompileCache();
  if (here.includes('/node_modules/')) await import('./strip-types.mjs');
  await import('../runtime/threads/quick-loading.ts');
  await import('../runtime/main.ts');
}

/** Keeps compiled code for the next run: compiling takes most of the time of a short command. */
function enableCompileCache() {
  const directory = process.env.NODE_COMPILE_CACHE ?? cacheDirectory();
  if (directory === null) return;
  // Worker threads do not inherit the setting, but they read the variable.
  process.env.NODE_COMPILE_CACHE = directory;
  module.enableCompileCache(directory);
}

/** Path of the Node that came along. Ends the process, with the cure, when there is none. */
function bundledNode() {
  const name = `node-${process.platform}-${process.arch}`;
  try {
    return join(dirname(createRequire(here).resolve(`${name}/package.json`)), 'bin/node');
  } catch {
    return fail(
      `it needs Node ${nodeMajorMin} or newer, this is ${process.version}, and the Node that it brings along ` +
        `(${name}, an optional dependency for Linux on x64 and arm64) is not installed. ` +
        `Fix: install Ringpost again with npm's --include=optional, or install Node ${nodeMajorMin}.`,
    );
  }
}

function environment() {
  return flags.length === 0 ? process.env : { ...mallocSettings, ...process.env };
}

function runOn(node) {
  const child = spawn(node, [...flags, here, ...words], { stdio: 'inherit', env: environment() });
  for (const signal of ['SIGINT', 'SIGQUIT', 'SIGTERM', 'SIGHUP', 'SIGUSR2']) {
    // At a terminal Ctrl-C and Ctrl-\ reach the child by themselves; a second one would read as "at once".
    const isSeenByChild = process.stdin.isTTY && (signal === 'SIGINT' || signal === 'SIGQUIT');
    process.on(signal, () => isSeenByChild || child.kill(signal));
  }
  child.once('error', (error) => {
    // A musl system says ENOENT here: the loader that the binary names is missing.
    fail(`${node} does not start (${error.message}). Cure: install Node ${nodeMajorMin} for this system.`);
  });
  child.once('exit', (code, signal) => {
    if (signal === null) process.exit(code);
    process.removeAllListeners(signal);
    // The first process of a container is not ended by its own signals, and a status of 0 would tell its keeper that all is well.
    process.exitCode = 128 + constants.signals[signal];
    process.kill(process.pid, signal);
  });
}

function fail(what) {
  process.stderr.write(`ringpost does not start: ${what}\n`);
  process.exit(1);
}
