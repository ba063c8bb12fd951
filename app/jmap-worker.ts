/** The entry file of the JMAP thread. */
import { runJmapThread } from '../actors/edge/jmap/worker.ts';
import { loadJmapMethods } from './jmap-methods.ts';

runJmapThread(await loadJmapMethods());
