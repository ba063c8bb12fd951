/** The command table, collected from the runtime, the cluster and the mail subsystems. Importing this file has no side effects. */
import { sendmailCli } from '../actors/admin/sendmail/sendmail-cli.ts';
import { type ProgramFacts, startCommands } from '../actors/admin/startup/start-commands.ts';
import { newClusterSettings, settingNames, splitSets } from '../actors/base/settings/seeds.ts';
import { systemClock } from '../runtime/base/clock.ts';
import { systemRandom } from '../runtime/base/random.ts';
import { nodeNouns, nodeRows } from '../runtime/cli/node-rows.ts';
import type { CliSpec } from '../runtime/cli/run.ts';
import { keepFirstSettings } from '../runtime/config/first-settings.ts';
import { configSchema } from './config.ts';

export type CommandTable = Pick<CliSpec, 'rows' | 'nouns'>;

const features = async (): Promise<readonly string[]> => (await import('./kinds.ts')).features;

/** Returns the commands needed to run `words`. A node starts without the other commands, which are a third of all code. */
export async function commandsFor(words: readonly string[], facts: ProgramFacts): Promise<CommandTable> {
  // A web application may run it for each message.
  if (words[0] === 'sendmail') return { rows: sendmailCli, nouns: new Map() };
  const table = nodeCommands(facts);
  // Only the first word counts: after an option, the user may be asking for help.
  return table.rows.some(({ name }) => name === words[0]) ? table : await allCommands(facts);
}

/** Returns all commands in the order in which help lists them. */
export async function allCommands(facts: ProgramFacts): Promise<CommandTable> {
  const [
    { clusterCliRows, clusterNouns, withJoinTokens },
    { mailCliRows, mailNouns },
    { restoreCli },
    { setupCli },
    { doctorCli },
  ] = await Promise.all([
    import('../cluster/admin/cli/cli-rows.ts'),
    import('../actors/admin/cli-rows.ts'),
    import('../actors/admin/backup/restore-cli.ts'),
    import('../actors/admin/setup/setup-cli.ts'),
    import('../actors/admin/doctor/doctor-cli.ts'),
  ]);
  const clusterRows = clusterCliRows({
    version: facts.version,
    configSchema,
    splitSets,
    settingNames,
    keepFirstSettings: (data, sets) => keepFirstSettings(data, [...newClusterSettings, ...sets]),
    features,
    startDrill: async (words) => (await import('./local-cluster/programs.ts')).runDrill(words),
  });
  const restoreRows = restoreCli(async () => (await import('./restore-node.ts')).nodeRestorer);
  const setup = setupCli(async () => (await import('./offline-node.ts')).setupParts(facts.program, facts.version));
  const doctor = doctorCli({
    configSchema,
    membership: async (data) => (await import('../cluster/identity/identity-files.ts')).readMembership(data),
  });
  const node = nodeCommands(facts);
  return {
    rows: [setup, ...node.rows, doctor, ...clusterRows, ...withJoinTokens(mailCliRows, configSchema), ...restoreRows],
    nouns: new Map([...node.nouns, ...clusterNouns, ...mailNouns]),
  };
}

function nodeCommands(facts: ProgramFacts): CommandTable {
  const commands = startCommands({
    ...facts,
    configSchema,
    async joinAtFirstStart(sources, tell) {
      const { joinAtFirstStart } = await import('../cluster/admin/cli/first-start.ts');
      const { exitingOnSignal } = await import('../runtime/lifecycle/signals.ts');
      const start = { configSchema, sources, version: facts.version, features, tell };
      return await exitingOnSignal(() => joinAtFirstStart({ ...start, clock: systemClock, random: systemRandom }));
    },
    runNode: async (loaded, hooks) => (await import('./run-node.ts')).runNode(loaded, hooks, facts),
  });
  return { rows: nodeRows(commands), nouns: nodeNouns };
}
