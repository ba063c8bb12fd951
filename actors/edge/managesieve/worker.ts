/** Entry point of the ManageSieve worker thread. */
import { systemRandom } from '../../../runtime/base/random.ts';
import { runSessionWorker } from '../listener/session-worker.ts';
import { startManageSieveEdge } from './server.ts';

runSessionWorker('managesieve', 'ManageSieve', (options) => startManageSieveEdge({ ...options, random: systemRandom }));
