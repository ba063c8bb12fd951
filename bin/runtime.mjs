/** The entry point `ringpost/runtime`. */
import { loadLibrary } from './load-library.mjs';

export const { ActorError, defineActor, startNode } = loadLibrary('library/runtime.ts');
