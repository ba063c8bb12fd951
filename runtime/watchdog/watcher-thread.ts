/** Entry point of the watcher, in a process that has no log thread to run it. */
import { parentPort } from 'node:worker_threads';
import { watchTurns } from './watcher.ts';

watchTurns((error) => parentPort?.postMessage(error));
