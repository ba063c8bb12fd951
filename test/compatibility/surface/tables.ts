/** Public names that the program declares: commands, flags, settings, admin routes, metric labels and error codes. */
import { authApp } from '../../../actors/edge/http/auth/auth-app.ts';
import { ownEndpoints } from '../../../actors/edge/http/self-service/endpoints.ts';
import { statusOf } from '../../../actors/edge/http/v1/problem.ts';
import { mailEventFields, mailEventNames } from '../../../actors/operations/mail-log/fields.ts';
import { systemClock } from '../../../runtime/base/clock.ts';
import type { CliRow } from '../../../runtime/cli/cli-row.ts';
import { exitStatusOf } from '../../../runtime/cli/codes.ts';
import { systemIo } from '../../../runtime/cli/io.ts';
import { configSchema as libraryConfig } from '../../../library/config.ts';
import { libraryCommandsFor } from '../../../app/library-commands.ts';
import { metrics } from '../../../app/metrics.ts';
import { describeMetrics } from '../../../runtime/observe/metrics.ts';
import { BenchCore } from '../../support/bench-core.ts';
import { productFiles, readRepository } from '../../tidy/repository.ts';
import { type Node, nodesOf } from '../../tidy/syntax.ts';
import { commandRows } from './command-line.ts';
import { generateDeclarations } from './declarations.ts';
import { libraryNames } from './library.ts';
import { settingNames } from '../../support/tables.ts';
import { allEndpoints } from '../../support/endpoints.ts';

export function declaredNames(): string[] {
  return [
    ...commandRows.flatMap(namesOfCommand),
    ...settingNames.map((name) => `setting ${name.replace(/<[^>]*>/g, '*')}`),
    ...allEndpoints.map(({ name }) => `route POST /admin/${name}`),
    ...browserRoutes(),
    ...describeMetrics(metrics).flatMap(({ name, labels }) => labels.map((label) => `metric ${name}{${label}}`)),
    ...mailEventNames.map((name) => `log event ${name}`),
    ...mailEventFields.map((name) => `log field ${name}`),
    ...libraryNames(generateDeclarations()),
    ...errorCodes().flatMap(namesOfErrorCode),
  ];
}

/** The commands and keys of a library node. Call it last: it changes the wording of commands in this process. */
export async function namesOfLibraryNode(): Promise<string[]> {
  const { rows } = await libraryCommandsFor([], { version: '0.0.0', program: 'ringpost', io: systemIo() }, 'data');
  const keys = libraryConfig.keys().map(({ key }) => `config ${key}`);
  return [...rows.flatMap(namesOfCommand), ...keys].map((name) => `library ${name}`);
}

/** The routes that the console and the self-service pages call. `http.ts` has the pages themselves. */
function browserRoutes(): string[] {
  const context = { core: new BenchCore(), clock: systemClock } as unknown as Parameters<typeof authApp>[0];
  const signIn = authApp(context).routes.map(({ method, path }) => `${method} ${path}`);
  const selfService = Object.keys(ownEndpoints).map((name) => `POST /account/api/${name}`);
  return [...signIn, ...selfService].map((route) => `route ${route}`);
}

/** Arguments are listed by position, and flags without their placeholder: both of those names are only help text. */
function namesOfCommand({ name, args = [], options = [] }: CliRow): string[] {
  const positions = args.flatMap((argument, index) => {
    const position = `command ${name}: argument ${index + 1}`;
    return argument.name.startsWith('[') ? [position, `${position} is optional`] : [position];
  });
  const flags = options.flatMap((option) => {
    const value = option.flags.includes('<') ? ' VALUE' : '';
    return (option.flags.match(/(?<=^|[ ,])--?[\w-]+/g) ?? []).map((flag) => `flag ${name}: ${flag}${value}`);
  });
  return [`command ${name}`, ...positions, ...flags];
}

/** The statuses are listed only where they differ from those of an unknown code. */
function namesOfErrorCode(code: string): string[] {
  const error = { code, transient: false, text: '' };
  const other = { ...error, code: '' };
  return [
    `error ${code}`,
    ...(exitStatusOf(error) === exitStatusOf(other) ? [] : [`error ${code}: exit ${exitStatusOf(error)}`]),
    ...(statusOf(error) === statusOf(other) ? [] : [`error ${code}: HTTP ${statusOf(error)}`]),
  ];
}

const errorConstructors = new Set(['refused', 'tryLater', 'refusal', 'ActorError']);

/** Error codes have no table, so they are read from the syntax trees of all product files. */
function errorCodes(): string[] {
  return productFiles(readRepository()).flatMap((file) => nodesOf(file).flatMap(codesCreatedBy));
}

function codesCreatedBy(node: Node): string[] {
  if ((node.type === 'CallExpression' || node.type === 'NewExpression') && node.callee.type === 'Identifier') {
    return errorConstructors.has(node.callee.name) ? literalsOf(node.arguments[0]) : [];
  }
  if (node.type !== 'ObjectExpression') return [];
  const fields = new Map<string, Node>();
  for (const property of node.properties) {
    if (property.type === 'Property' && property.key.type === 'Identifier') {
      fields.set(property.key.name, property.value);
    }
  }
  return fields.has('text') || node.properties.some(isExplanation) ? literalsOf(fields.get('code')) : [];
}

/** Matches `...explained(…)`, which supplies the `text` field. */
function isExplanation(node: Node): boolean {
  if (node.type !== 'SpreadElement' || node.argument.type !== 'CallExpression') return false;
  return node.argument.callee.type === 'Identifier' && node.argument.callee.name === 'explained';
}

function literalsOf(node: Node | undefined): string[] {
  if (node?.type === 'ConditionalExpression') return [node.consequent, node.alternate].flatMap(literalsOf);
  if (node?.type !== 'Literal' || typeof node.value !== 'string') return [];
  return /^[a-z]\w*$/.test(node.value) ? [node.value] : [];
}
