/** The reference of the errors that a program on the actor runtime, or its command, can meet. */
import { joinByOptions } from '../../../runtime/base/embedding.ts';
import { productFiles, type Repository, type SourceFile } from '../../tidy/repository.ts';
import { importsOf } from '../../tidy/syntax.ts';
import { type ErrorSite, errorSites } from './error-sites.ts';
import { errorTable } from './errors.ts';
import { page } from './page.ts';

const introduction = `These are the errors of [the actor runtime](../applications/runtime.md). In a program, each is an \`ActorError\` with the fields
\`code\`, \`transient\` and \`message\`. The command line prints \`ringpost: MESSAGE Fix: REMEDY [code]\`. Match on the code, because
messages may be reworded.

After a transient error the same request may succeed later. After any other error, something must change first. Codes marked "mesh"
are not thrown: they appear in the log and in \`ringpost cluster status\`.

A code has one row for each of its messages, and can be in several sections. Words in angle brackets stand for values.`;

/** The page covers these files, and all that they import from `runtime/` and `cluster/`. */
const roots = /^(?:library\/|bin\/load-library\.mjs|app\/(?:main|library-commands)\.ts)/;

/** Shared files also hold errors that only the server raises. These are the files that hold no others, and the remaining codes. */
const serverFiles =
  /^runtime\/(?:tiering\/|node\/(?:body-reads|rehearsal)|config\/(?:setup-variables|edit-file)|cli\/(?:remote-codes|first-store-key))/;
export const serverCodes: readonly string[] = [
  // Bodies and searches
  ...['backupBodyCorrupt', 'bodyBroken', 'bodyElsewhere', 'bodyMissing', 'bodyNotHere', 'bodyUnreadable'],
  ...['searchUnfinished', 'actorKindHidden'],
  // The commands "start", "init" and "join", and the variables that they read
  ...['joinPeersMissing', 'joinSecretUnusable', 'joinSeedsMissing', 'joinTokenNeeded', 'joinTokenUnusable'],
  ...['joinUnfinished', 'nodeIdNotInFile', 'seedHasCluster', 'settingAtJoin', 'notSetUp', 'serviceUserUnusable'],
  ...['alreadyJoined', 'nodeExists', 'firstSettingsDamaged'],
  // Listeners and their threads
  ...['badCertificate', 'targetsUnknown', 'workerLost'],
];
/** Messages of the server, under a code that the runtime also has. */
const serverMessages = /large bodies/;

interface Section {
  readonly title: string;
  readonly about: string;
  readonly files: RegExp;
  /** Codes that belong here from any file. */
  readonly codes?: readonly string[];
}

/** An error goes to the section that names its code, or else to the first that has its file. */
const sections: readonly Section[] = [
  {
    title: 'Calls',
    about: 'From `ask`, `query`, `watch` and `connect`, and from definitions, handlers and effects.',
    files:
      /^(?:library\/(?!node-|start-node|workflows\/|simulator\/|operations\/)|(?:runtime\/actor|cluster\/rpc)\/codes)/,
    codes: ['groupForming', 'kindNotReady', 'outcomeUnknown', 'secondRegionMissing'],
  },
  {
    title: 'Starting a node',
    about: 'From the import and from `startNode`. Those that halt a running node reject `node.closed`.',
    files:
      /^(?:bin\/|library\/(?:node-|start-node)|runtime\/(?:config|node|lifecycle|store\/sealing)\/|runtime\/store\/store-errors|cluster\/(?:identity|admin\/peer-group)\/)/,
    codes: [
      ...['alreadyRunning', 'socketPathTooLong', 'meshListenFailed', 'meshAddressShared', 'meshOnLoopback'],
      ...['tokenUnknown', 'tokenExpired', 'tokenUsed', 'nodeIdTaken', 'keyTaken', 'tooManyNodes'],
      ...['kindsMissing', 'featureMissing', 'nodeRemoved', 'diskOlder'],
    ],
  },
  { title: 'Workflows', about: 'From workflows and their runs.', files: /^library\/workflows\// },
  { title: 'Simulation', about: 'From `simulate`.', files: /^library\/simulator\// },
  { title: 'Backups', about: 'From backups and restores.', files: /^runtime\/(?:backup|objects|actor\/cut)\// },
  {
    title: 'Commands and the cluster',
    about: 'From the other commands, and in the log and the status.',
    files: /^/,
    codes: [
      ...[
        'compactionFailed',
        'compactionInterrupted',
        'compactionNeedsSpace',
        'compactionOutOfSpace',
        'compactionRunning',
      ],
      ...[
        'badConfigFile',
        'badConfigSet',
        'configFileUnreadable',
        'dataInNodeFile',
        'dataDirectoryEmpty',
        'storeKeyExists',
      ],
      ...['storeBusy', 'storeIsLink', 'frameRefused', 'listIncomplete', 'timerExists', 'unknownTopic'],
    ],
  },
];

export function runtimeErrorsPage(repository: Repository): string {
  const sitesOf = Map.groupBy(
    runtimeSites(repository),
    ({ path, code }) =>
      sections.find(({ codes }) => codes?.includes(code)) ?? sections.find(({ files }) => files.test(path)),
  );
  const shown = sections.filter((section) => sitesOf.has(section));
  const contents = shown.map(({ title }) => `- [${title}](#${title.toLowerCase().replaceAll(' ', '-')})`);
  const parts = shown.flatMap((each) => [`## ${each.title}`, each.about, errorTable(sitesOf.get(each)!)]);
  return page('Errors of the actor runtime', [introduction, contents.join('\n'), ...parts]);
}

function runtimeSites(repository: Repository): (ErrorSite & { readonly path: string })[] {
  return reachedFiles(repository)
    .filter(({ path }) => !serverFiles.test(path))
    .flatMap((file) =>
      errorSites({ files: [file] }, { isEmbedded: true })
        .filter(({ code, problem }) => !serverCodes.includes(code) && !serverMessages.test(problem))
        .map((site) => ({ ...site, fix: site.fix.replace('<joinByOptions>', joinByOptions), path: file.path })),
    );
}

function reachedFiles(repository: Repository): SourceFile[] {
  const files = productFiles(repository);
  const shared = new Map(files.filter(({ path }) => /^(?:runtime|cluster)\//.test(path)).map((f) => [f.path, f]));
  const reached = new Set(files.filter(({ path }) => roots.test(path) && !path.endsWith('.d.ts')));
  // The loop also visits the files that it adds.
  for (const file of reached) {
    for (const { target, isTypeOnly } of importsOf(file)) {
      const imported = shared.get(target ?? '');
      if (imported !== undefined && !isTypeOnly) reached.add(imported);
    }
  }
  return [...reached];
}
