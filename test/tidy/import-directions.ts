/**
 * Import directions between top-level folders: `runtime/` knows neither mail nor the cluster, and `actors/` and `cluster/` do not
 * import each other. Imports between actors are checked in `actor-walls.ts`.
 */
import { codeFiles } from './repository.ts';
import type { Finding, Rule } from './rule.ts';
import { importsOf } from './syntax.ts';

/** Top-level folder -> the other folders it may import. `drill/` is shipped, and `test/` and `bench/` are not. */
const mayImport: Readonly<Record<string, readonly string[]>> = {
  runtime: [],
  actors: ['runtime', 'languages'],
  cluster: ['runtime'],
  library: ['runtime', 'cluster'],
  app: ['runtime', 'actors', 'cluster', 'library'],
  bin: ['runtime', 'library', 'app'],
  web: [],
  languages: [],
  drill: ['runtime', 'actors', 'cluster'],
  bench: ['runtime', 'actors', 'cluster', 'library', 'drill'],
};

/** The composition root is the only code that may import from all three top-level folders. */
export const isCompositionRoot = (path: string): boolean => path.startsWith('app/');

export const importDirections: Rule = {
  claim: 'imports between top-level folders go one way, and runtime/base imports no other folder',
  fix: 'move the shared code to the lower folder, or declare an interface in runtime/ and wire it in app/',
  find(repository) {
    return codeFiles(repository).flatMap((file) =>
      importsOf(file).flatMap(({ target, line, isTypeOnly }): Finding[] => {
        // Browsers receive only the files of web/ and languages/, and types are gone by then.
        if (isTypeOnly && /^(web|languages)\//.test(file.path)) return [];
        if (target === 'languages/phrases.ts' && file.path.startsWith('web/')) return [];
        const what = target === null ? null : wrongDirection(file.path, target);
        return what === null ? [] : [{ path: file.path, line, what }];
      }),
    );
  },
};

function wrongDirection(from: string, to: string): string | null {
  const [fromFolder, toFolder] = [from.split('/')[0] as string, to.split('/')[0] as string];
  if (fromFolder === 'test') return null;
  if (from.startsWith('runtime/base/') && !to.startsWith('runtime/base/')) return `runtime/base imports ${to}`;
  if (isCompositionRoot(to) && !isCompositionRoot(from) && fromFolder !== 'bin') {
    return `imports ${to}, the composition root`;
  }
  if (fromFolder === toFolder) return null;
  return mayImport[fromFolder]?.includes(toFolder) ? null : `${fromFolder}/ imports ${to}`;
}
