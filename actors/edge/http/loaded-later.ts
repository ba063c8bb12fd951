/**
 * Defers loading a module, so that a restarting node serves mail before that code is compiled.
 *
 * The module is loaded once, on first use or shortly after startup. Waiting longer could mix two versions if an upgrade
 * replaces the files while the node runs.
 */
import { flushCompileCache } from 'node:module';
import type { Clock } from '../../../runtime/base/clock.ts';

/** Mail that waited for the node has left by then. */
const laterMs = 3_000;

export function loadedLater<Code>(clock: Clock, load: () => Promise<Code>): () => Promise<Code> {
  let loading: Promise<Code> | undefined;
  const loaded = (): Promise<Code> => (loading ??= start());
  const start = async (): Promise<Code> => {
    try {
      return await load();
    } catch (error) {
      // The next one who asks tries anew: there may have been no file handle left, or no memory.
      loading = undefined;
      throw error;
    } finally {
      // As `worker-main.ts` does for what is there from the start.
      flushCompileCache();
    }
  };
  // Whoever asks for it hears why it cannot be had.
  clock.after(laterMs, () => void loaded().catch(() => undefined));
  return loaded;
}
