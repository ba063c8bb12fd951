/** The JMAP methods of all features. */
import type { MethodTable } from '../actors/edge/jmap/call.ts';
import { collect, merged } from './features.ts';

export const loadJmapMethods = async (): Promise<MethodTable> =>
  merged(await collect(({ jmapMethods }) => jmapMethods?.()));
