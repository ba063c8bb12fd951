/** Public names of the library: the exports of each entry point, and the members and options of every type that they reach. */
import type { SourceFile } from '../../tidy/repository.ts';
import { type Node, nodesOf } from '../../tidy/syntax.ts';
import { declaredName, entryPoints, isInside, partsOf, statementsOf } from './declarations.ts';

const memberTypes = new Set(['TSPropertySignature', 'TSMethodSignature', 'PropertyDefinition', 'MethodDefinition']);

export function libraryNames(declarations: readonly SourceFile[]): string[] {
  return declarations.flatMap((file) =>
    statementsOf(file).flatMap((statement) => [...exportNames(file, statement), ...memberNames(file, statement)]),
  );
}

function exportNames(file: SourceFile, statement: Node): string[] {
  const entry = entryPoints.find((name) => file.path === `${name}.d.ts`);
  if (entry === undefined || statement.type !== 'ExportNamedDeclaration') return [];
  return partsOf(statement).map((part) => {
    const isType =
      part.type === 'ExportSpecifier'
        ? [statement.exportKind, part.exportKind].includes('type')
        : /Interface|TypeAlias/.test(statement.declaration?.type ?? '');
    return `export ringpost/${entry}: ${isType ? 'type ' : ''}${declaredName(part)}`;
  });
}

function memberNames(file: SourceFile, statement: Node): string[] {
  const textOf = ({ start, end }: Node): string => file.text.slice(start, end);
  const nodes = nodesOf(file).filter((node) => isInside(node, statement));
  const members = nodes.filter((node) => memberTypes.has(node.type));
  const computations = nodes.filter(({ type }) => type === 'TSConditionalType' || type === 'TSIndexedAccessType');
  return nodes.flatMap((node) => {
    const keys = members.flatMap((member) => ('key' in member && isInside(node, member) ? [textOf(member.key)] : []));
    const name = `type ${[declaredName(statement), ...keys].join('.')}`;
    if (node.type === 'TSInterfaceHeritage') return [`${name} extends ${textOf(node.expression)}`];
    const isChoice = node.type === 'TSLiteralType' && !computations.some((type) => isInside(node, type));
    if (isChoice) return [`${name}: ${textOf(node)}`];
    if (!members.includes(node) || name.includes('#')) return [];
    return 'optional' in node && node.optional === true ? [name, `${name} is optional`] : [name];
  });
}
