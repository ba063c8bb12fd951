/** Finds the bodies that a backup needs, from its reference rows. */
import type { Manifest } from './manifest.ts';
import type { RowGap } from './protocol.ts';
import { referencedHash } from './row-blocks.ts';
import { readSection } from './row-reader.ts';
import type { Target } from './target.ts';

/** Calls `visit` for each reference, and returns the references that cannot be read. */
export async function visitReferences(
  target: Target,
  manifest: Manifest,
  visit: (hash: string) => void,
): Promise<RowGap[]> {
  const gaps: RowGap[] = [];
  for (const stored of manifest.sections) {
    if (stored.section !== 'references') continue;
    for await (const item of readSection(target, stored)) {
      if ('problem' in item) gaps.push(item);
      else for (const { key } of item) visit(referencedHash(key));
    }
  }
  return gaps;
}
