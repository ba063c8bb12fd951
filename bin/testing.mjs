/** The entry point `ringpost/testing`. */
import { loadLibrary } from './load-library.mjs';

export const { simulate } = loadLibrary('library/testing.ts');
