/** The command line against a real node over HTTPS, with a private certificate authority. */
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { nodeProgram } from '../../drill/harness/child.ts';
import { expectDone, runCommand } from '../../drill/harness/process-command.ts';
import { programPath } from '../../drill/harness/process-node.ts';
import { steadyPort } from '../../drill/harness/process-ports.ts';
import { until } from '../../drill/harness/wait.ts';
import { issue } from '../support/certificate-authority.ts';
import { nodeFor, tempDir } from '../support/process-place.ts';

void test('remote admin: commands work over HTTPS until the token is revoked', async (t) => {
  const directory = tempDir(t);
  const saved = (name: string, text: string): string => {
    writeFileSync(join(directory, name), text, { mode: 0o600 });
    return join(directory, name);
  };
  const authority = await issue('Test CA', { isCa: true });
  const { certificate, key } = await issue('localhost', { by: authority });
  const port = await steadyPort();
  const tls = [`tls.certificate=${saved('node.pem', certificate)}`, `tls.key=${saved('node.key', key)}`];
  const node = await nodeFor(t, { sets: ['log.level=info', `https.listen=127.0.0.1:${port}`, ...tls] });
  await node.admin('operator-add', { name: 'eve', roles: ['admin'], withoutPassword: true });
  const made = await node.admin<{ token: string }>('operator-token-create', { name: 'eve' });
  ok(made);
  const environment = {
    RINGPOST_URL: `https://localhost:${port}`,
    RINGPOST_TOKEN: made.token,
    RINGPOST_CACERT: saved('ca.pem', authority.certificate),
  };
  const run = (line: string, more = {}) =>
    runCommand(nodeProgram(), [programPath, ...line.split(' '), '--json'], '', {
      environment: { ...environment, ...more },
    });
  const json = async (line: string) => JSON.parse(expectDone(await run(line), line).toString('utf8'));

  const [upgrade, doctor, untrusted] = await Promise.all([
    json('upgrade check'),
    run('doctor'),
    run('status', { RINGPOST_CACERT: '', NODE_TLS_REJECT_UNAUTHORIZED: '0' }),
  ]);
  equal(upgrade.running, upgrade.version);
  const { isRunning, checks } = JSON.parse(doctor.stdout.toString('utf8'));
  deepEqual([isRunning, checks.find(({ name }: { name: string }) => name === 'disk').state], [true, 'skipped']);
  match(untrusted.stderr, /"code":"certificateRejected"/);

  await node.admin('operator-token-revoke', { name: 'eve', id: null });
  match((await run('status')).stderr, /"code":"notAuthenticated"/);
  await until('the failure is logged', async () => node.log.includes('login failed'), 30_000, 50);
});
