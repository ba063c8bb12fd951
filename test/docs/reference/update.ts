/** `npm run docs`: writes the pages of docs/reference/. */
import { writeFileSync } from 'node:fs';
import { readRepository } from '../../tidy/repository.ts';
import { referencePages } from './pages.ts';

for (const { path, text } of await referencePages(readRepository())) {
  writeFileSync(new URL(`../../../${path}`, import.meta.url), text);
  process.stdout.write(`wrote ${path}\n`);
}
