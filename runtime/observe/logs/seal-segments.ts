/** Encrypts the log segments that were written before the node had a key, in small steps between the thread's other work. */
import type { Clock } from '../../base/clock.ts';
import type { Logger } from '../logger.ts';
import type { Segments } from './segments.ts';

const stepMs = 10;
const waitForKeyMs = 1_000;
const retryMs = 60_000;

/** Waits for the key, and ends when no clear segment is left. Returns the function that stops it earlier. */
export function sealSegments(segments: Segments, clock: Clock, log: Pick<Logger, 'info' | 'error'>): () => void {
  const { path } = segments;
  let steps: Iterator<void> | undefined;
  let converted = 0;
  let cancel = clock.after(stepMs, step);
  function step(): void {
    let delayMs = segments.isSealing ? stepMs : waitForKeyMs;
    try {
      if (segments.isSealing && steps === undefined) {
        const [number] = segments.clearNumbers();
        if (number === undefined) {
          if (converted > 0) log.info({ path, segments: converted }, 'encrypted the existing local logs');
          return;
        }
        steps = segments.seal(number);
      }
      if (steps?.next().done === true) {
        steps = undefined;
        converted++;
      }
    } catch (err) {
      log.error({ path, err }, 'cannot encrypt the existing local logs; check the disk and its permissions');
      steps = undefined;
      delayMs = retryMs;
    }
    cancel = clock.after(delayMs, step);
  }
  return () => cancel();
}
