/** A part of a seed that has to come to an end. */
import type { SimWorld } from './world/sim-world.ts';

/** Lets the world go on until that is done; not being done in time is a finding. @param awaited says why it is not */
export async function runPhase(
  world: SimWorld,
  name: string,
  work: Promise<unknown>,
  msMax: number,
  awaited: () => string | null,
): Promise<void> {
  if (world.oracle.broken !== null) return;
  let isDone = false;
  work.then(
    () => {
      isDone = true;
    },
    (error: unknown) => {
      isDone = true;
      world.oracle.fail(`${name}: ${error instanceof Error ? (error.stack ?? error.message) : String(error)}`);
    },
  );
  await world.timeline.run(world.nowMs + msMax, () => isDone || world.oracle.broken !== null);
  const why = awaited() === null ? '' : `; ${awaited()}`;
  if (!isDone) world.oracle.fail(`${name}: not done ${msMax / 1_000} s after all was healed${why}`);
}
