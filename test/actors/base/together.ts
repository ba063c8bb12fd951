/** All tests of this folder that can share a process. */
import { runTogether } from '../../support/together.ts';

runTogether(import.meta.dirname);
