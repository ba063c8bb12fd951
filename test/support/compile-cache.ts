/** Lets a test process use the program's compile cache, without passing it on to its children. `test/run.ts` preloads this file. */
import { enableCompileCache } from 'node:module';
import { join } from 'node:path';

enableCompileCache(join(import.meta.dirname, '../../node_modules/.cache/ringpost'));
