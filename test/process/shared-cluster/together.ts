/** All tests of this folder, in one process and so on one cluster. */
import { runTogether } from '../../support/together.ts';
// Imported here, its last hook belongs to the process and not to the first file.
import './cluster.ts';

runTogether(import.meta.dirname);
