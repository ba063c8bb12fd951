/** What `npm test` runs, each in a process of its own: the folders whose test files share one, and all files that do not. */
import { existsSync } from 'node:fs';
import { join, relative } from 'node:path';
import { isAlone, testFiles } from './support/together.ts';

const shared = ['actors', 'cluster', 'runtime'].map((room) => join(import.meta.dirname, room));
const isShared = (path: string): boolean => shared.some((room) => path.startsWith(`${room}/`)) && !isAlone(path);
// These need the package registry, and have npm scripts of their own.
const needsNetwork = (path: string): boolean => path.endsWith('.network.test.ts');
const lone = testFiles(import.meta.dirname).filter((path) => !isShared(path) && !needsNetwork(path));
const all = [...shared.map((room) => join(room, 'together.ts')), ...lone].map((path) => relative(process.cwd(), path));
// The shell cuts the list at blanks, and a file that is not there would be left out in silence.
const lost = all.filter((path) => !existsSync(path) || /\s/.test(path));
if (lost.length > 0) throw new Error(`cannot be run: ${lost.join(', ')}`);
process.stdout.write(`${all.join('\n')}\n`);
