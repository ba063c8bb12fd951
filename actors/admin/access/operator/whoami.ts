/** `ringpost whoami`: shows the caller's identity and rights. */
import type { CliRow } from '../../../../runtime/cli/cli-row.ts';
import { whoami } from '../../endpoints/whoami.ts';

export const whoamiCli: CliRow = {
  name: 'whoami',
  permission: whoami.permission,
  summary: whoami.summary,
  details:
    'With --url, it checks the connection and the token. On the local socket you are "local" and have every right.',
  examples: ['ringpost whoami', 'ringpost whoami --url https://mail.example.org'],
  needs: 'node',
  async run(cli) {
    await cli.print(
      await cli.node.call(whoami, {}),
      ({ name, hostname, via, credentialId, roles, domains, permissions }) =>
        [
          `Operator     ${name} (${[via, credentialId ?? ''].join(' ').trim()})`,
          `Node         ${hostname}`,
          `Roles        ${roles.join(', ')}`,
          `Domains      ${domains?.join(', ') ?? 'all'}`,
          `Permissions  ${permissions === 'all' ? 'all' : permissions.join(', ') || 'none'}`,
        ].join('\n'),
    );
  },
};
