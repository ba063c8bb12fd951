/** Finds the usual inline forms of what `runtime/base/waiting.ts` provides. */
import { matches, productFiles } from './repository.ts';
import type { Finding, Rule } from './rule.ts';

const forms: Readonly<Record<string, RegExp>> = {
  sleep: /new Promise(?:<void>)?\(\s*\((\w+)\) =>[\s{]*(?:void )?[\w.#]+\.after\(.*, \1\)/g,
  'back-off': /Ms[\w.]* \* [24] \*\* |Math\.min\((?:[\w.#]+, )?(?:2 \* [\w.#]+Ms|[\w.#]+Ms \* 2)[,)]/g,
  deadline: /\.after\([\w.#]+, (?:\(\) => )?\w+\.re(?:solve|ject)\b.*\n(?:.*\n){0,2}.*Promise\.race\(/g,
};

/** Elections and failure detection keep their own timing. */
const exempt: readonly string[] = ['runtime/base/waiting.ts', 'cluster/membership/liveness/'];

export const inlineWaits: Rule = {
  claim: 'back-off, sleep and deadlines are not written inline',
  fix: 'use backoffMs, sleep, waitAtMost or withDeadline from runtime/base/waiting.ts',
  find: (repository) =>
    productFiles(repository)
      .filter(({ path }) => !exempt.some((prefix) => path.startsWith(prefix)))
      .flatMap((file) =>
        Object.entries(forms).flatMap(([name, pattern]) =>
          matches(file, pattern).map(({ line }): Finding => ({ path: file.path, line, what: `has its own ${name}` })),
        ),
      ),
};
