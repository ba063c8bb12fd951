/** Length limits for files and functions. */
import { codeFiles, lineAt } from './repository.ts';
import type { Finding, Rule } from './rule.ts';
import { codeLines, nodesOf } from './syntax.ts';

const fileLinesMax = 600;
const functionLinesMax = 100;

export const fileLength: Rule = {
  claim: `no file is longer than ${fileLinesMax} lines`,
  fix: 'keep one job per file, and move the other jobs to files of their own',
  find(repository) {
    return codeFiles(repository)
      .map((file) => ({ path: file.path, lines: lineCount(file.text) }))
      .filter(({ lines }) => lines > fileLinesMax)
      .map(({ path, lines }): Finding => ({ path, line: fileLinesMax + 1, what: `has ${lines} lines` }));
  },
};

export const functionLength: Rule = {
  claim: `no function has more than ${functionLinesMax} lines of code`,
  fix: 'extract named functions',
  find(repository) {
    return codeFiles(repository)
      .filter((file) => !file.path.startsWith('test/'))
      .flatMap((file) =>
        nodesOf(file).flatMap((node): Finding[] => {
          if (!/^(FunctionDeclaration|FunctionExpression|ArrowFunctionExpression)$/.test(node.type)) return [];
          const lines = codeLines(file, node.start, node.end);
          if (lines <= functionLinesMax) return [];
          return [{ path: file.path, line: lineAt(file.text, node.start), what: `a function of ${lines} lines` }];
        }),
      );
  },
};

function lineCount(text: string): number {
  return text.replace(/\n$/, '').split('\n').length;
}
