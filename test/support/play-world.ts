/** Runs a script on the virtual time of a simulated cluster. */
import type { ClusterWorld } from '../../library/simulator/cluster-world.ts';

/** Rejects if the script fails, takes an hour, or a node stops by itself. */
export async function play(world: ClusterWorld, script: () => Promise<void>): Promise<void> {
  let isDone = false;
  const result = Promise.resolve().then(script);
  result.catch(() => undefined).finally(() => (isDone = true));

  await world.timeline.run(world.nowMs + 3_600_000, () => isDone || world.failure !== null);
  if (world.failure !== null) throw new Error(world.failure.what, { cause: world.failure.cause });
  if (!isDone) throw new Error('The script did not end.');
  await result;
}
