/** `npm run surface`: adds new public names to the list. It never removes one. */
import { collectNames } from './collect.ts';
import { compareNames, readListedNames, writeListedNames } from './names.ts';

const listed = readListedNames();
const { removed, unlisted } = compareNames(listed, await collectNames());
writeListedNames([...listed, ...unlisted]);
for (const name of unlisted) process.stdout.write(`added: ${name}\n`);
for (const name of removed) process.stderr.write(`no longer offered: ${name}\n`);
process.stdout.write(`${unlisted.length} added, ${listed.length + unlisted.length} listed.\n`);
if (removed.length > 0) {
  process.stderr.write('Public names stay listed, because programs depend on them. Fix: offer them again.\n');
  process.exitCode = 1;
}
