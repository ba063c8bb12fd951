/** `ringpost token create` for join tokens: as a command of its own, or added to an application's command for account tokens. */
import { durationQuantity } from '../../../runtime/base/quantities.ts';
import { OperationError } from '../../../runtime/base/errors.ts';
import type { Cli, CliRow } from '../../../runtime/cli/cli-row.ts';
import { wrongUsage } from '../../../runtime/cli/codes.ts';
import { joinTokenCreate } from '../endpoints.ts';
import { type Input, wholeNumber } from '../../../runtime/cli/input.ts';
import { readQuantity } from '../../../runtime/cli/typed-words.ts';
import { formatDuration, formatTime } from '../../../runtime/cli/units.ts';
import type { ConfigSchema } from '../../../runtime/config/load.ts';
import { isLoopbackAddress } from '../../../runtime/config/loopback.ts';
import type { ClusterConfig } from '../../membership/config.ts';
import { meshAddress } from '../../mesh/advertised-address.ts';
import { nodesMax } from '../../membership/metadata/cluster-rules.ts';
import type { JoinTokenOrder, MadeToken } from '../status/report.ts';

const rowName = 'token create';
const expiresMsDefault = 3_600_000;
const expiresMsMax = 30 * 24 * 3_600_000;
const usesOption = {
  flags: '--uses <count>',
  summary: `number of nodes that a join token admits, up to ${nodesMax} (default: 1)`,
};

/** The command for nodes that a program starts with `startNode`. */
export const embeddedTokenRow: CliRow = {
  name: rowName,
  permission: joinTokenCreate.permission,
  summary: joinTokenCreate.summary,
  details:
    'Pass it to startNode as the option token, with the address of a running node in seeds. Only the first start needs it.',
  options: [{ flags: '--expires <duration>', summary: 'lifetime of the token, up to 30d (default: 1h)' }, usesOption],
  examples: ['ringpost token create', 'ringpost token create --uses 2 --expires 10m --json'],
  needs: 'node',
  run: (cli, input) => create(cli, input, null),
};

/** The same rows, but for the one that also makes tokens for nodes. */
export function withJoinTokens(rows: readonly CliRow[], configSchema: ConfigSchema<ClusterConfig>): readonly CliRow[] {
  return rows.map((row) => (row.name === rowName ? withJoinToken(row, configSchema) : row));
}

function withJoinToken(row: CliRow, configSchema: ConfigSchema<ClusterConfig>): CliRow {
  const [address] = row.args ?? [];
  return {
    ...row,
    summary: 'Create an access token for an account, or a join token for a new node',
    details:
      `${row.details ?? ''} Without an address, prints a token for "ringpost join" or RINGPOST_JOIN_TOKEN. It admits ` +
      'one node unless you set --uses, and expires after an hour unless you set --expires.',
    args: [
      { name: '[address]', summary: `${address?.summary ?? 'address of the account'}; omit it to create a join token` },
    ],
    options: [...(row.options ?? []), usesOption],
    examples: [...row.examples, 'ringpost token create --expires 1h', 'ringpost token create --uses 2'],
    async run(cli, input) {
      if (input.argumentOr('address', null) === null) return await create(cli, input, configSchema);
      if (input.option('uses') !== null) throw wrongUsage('--uses applies only to join tokens. Omit the address.');
      return await row.run(cli, input);
    },
  };
}

/** @param configSchema null for an embedded node, which has no configuration file */
async function create(cli: Cli, input: Input, configSchema: ConfigSchema<ClusterConfig> | null): Promise<void> {
  for (const name of ['scope', 'label']) {
    if (input.option(name) !== null)
      throw wrongUsage(`--${name} applies only to account tokens and requires an address.`);
  }
  const uses = wholeNumber('--uses', input.option('uses') ?? '1', 1);
  if (uses > nodesMax) throw wrongUsage(`--uses must be at most ${nodesMax}, the largest size of a cluster.`);
  // An older node rejects the field.
  const order = { expiresInMs: expiryOf(cli, input), ...(uses > 1 ? { uses } : {}) };
  const made = await tokenOf(cli, order, configSchema);
  if (cli.isJson)
    return cli.print({ token: made.token, expiresAt: formatTime(made.expiresMs), address: made.address }, () => '');
  await cli.io.out(`${made.token}\n`);
  const terms = `This token admits ${uses > 1 ? `${uses} nodes` : 'one node'} and expires in ${formatDuration(made.expiresMs - cli.clock.nowMs() + 999)}.`;
  if (configSchema === null) return cli.note(`${terms} ${startNodeAdvice(made)}`);
  cli.note(
    `${terms} On the new node, run:\n` +
      `  ringpost join ${made.address ?? 'HOST:PORT'} --token TOKEN --cluster-defaults --hostname NAME\n` +
      'It gets the listeners of this node. To choose everything yourself:\n' +
      `  ringpost join ${made.address ?? 'HOST:PORT'} --token TOKEN --data DIR --node NAME --set mesh.listen=ADDRESS:PORT`,
  );
  if (made.address !== null && isLoopbackAddress(made.address)) {
    cli.note(
      `${made.address} is a loopback address. To add a node on another machine, first set mesh.listen to a reachable address in ` +
        `${cli.remoteUrl === null ? `${cli.dataDirectory}/` : 'its '}ringpost.toml and restart this node.`,
    );
  }
}

function startNodeAdvice({ address }: MadeToken): string {
  const call =
    'On a new node, start your program with an empty data directory and these options:\n' +
    `  startNode({ kinds, data, listen: 'ADDRESS:PORT', seeds: ['${address ?? 'HOST:PORT'}'], token: 'TOKEN' })`;
  if (address === null) return `${call}\nThis node must run with the option listen. HOST:PORT is that address.`;
  if (!isLoopbackAddress(address)) return call;
  return `${call}\n${address} is a loopback address. To add a node on another machine, first restart this node with a reachable address in listen.`;
}

/** From the node that runs; where none does, in its directory, and the node takes it over when it starts. */
async function tokenOf(
  cli: Cli,
  order: JoinTokenOrder,
  configSchema: ConfigSchema<ClusterConfig> | null,
): Promise<MadeToken> {
  try {
    return await cli.node.call(joinTokenCreate, order);
  } catch (error) {
    if (!(error instanceof OperationError) || error.code !== 'notRunning') throw error;
    const { makePendingToken } = await import('../pending-tokens.ts');
    const { dataDirectory: directory, clock, random } = cli;
    const loaded = configSchema?.load({ sets: [`data=${directory}`], env: cli.io.environment, withNodeFile: true });
    const made = await makePendingToken({ ...order, directory, clock, random });
    cli.note('This node is not running. The token becomes valid when the node starts.');
    return { ...made, address: loaded === undefined ? null : meshAddress(loaded.config) };
  }
}

function expiryOf(cli: Cli, input: Input): number {
  const text = input.option('expires');
  if (text === null) return expiresMsDefault;
  const ms = readQuantity(durationQuantity, { name: '--expires', text, examples: '1h or 2d' }, cli.note);
  if (ms > 0 && ms <= expiresMsMax) return ms;
  throw wrongUsage(`--expires must be a duration of up to 30 days, such as 1h or 2d, not "${text}".`);
}
