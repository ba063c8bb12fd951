/** An edge for tests that starts heavy jobs which never finish, and counts them in shared memory. */
import { runHeavyJob } from '../../../runtime/threads/pool-permits.ts';
import { runEdgeWorker } from '../../../runtime/threads/worker-main.ts';

runEdgeWorker<Int32Array>(async (_core, started, name) => {
  for (let job = 0; job < 50; job++) void runHeavyJob(name, () => new Promise(() => void Atomics.add(started, 0, 1)));
  return { stop: async () => undefined, stats: async () => ({}), reloadCertificate: async () => undefined };
});
