/** Collects every public name that this program offers, from its tables and from a node that it starts. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startRemote } from '../../support/courier-remote.ts';
import { RingpostNode } from '../../../drill/harness/process-node.ts';
import { steadyPort } from '../../../drill/harness/process-ports.ts';
import { recordCertificates } from './certificate-output.ts';
import { runInProcess } from './command-line.ts';
import { httpNames } from './http.ts';
import {
  JsonRecorder,
  recordBackups,
  recordCluster,
  recordDirectory,
  recordDkim,
  recordMailbox,
  recordSpam,
  recordQueue,
  recordScheduled,
  recordSync,
  runProgram,
} from './json-output.ts';
import { fieldPaths } from './names.ts';
import { officeNames } from './office-output.ts';
import { recordReports } from './report-output.ts';
import { declaredNames, namesOfLibraryNode } from './tables.ts';
import { recordWebhooks } from './webhook-output.ts';

export async function collectNames(): Promise<string[]> {
  const scratch = mkdtempSync(join(tmpdir(), 'ringpost-surface-'));
  try {
    return [
      ...declaredNames(),
      ...(await exitNames(scratch)),
      ...(await namesOfNode(scratch)),
      ...(await officeNames(scratch)),
      ...(await namesOfLibraryNode()),
    ];
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

async function exitNames(emptyDir: string): Promise<string[]> {
  const failed = await runProgram(['status', '--json', '--data', emptyDir]);
  const names = [
    `exit failure: ${failed.status}`,
    `exit unknown command: ${(await runProgram(['no-such-command'])).status}`,
    ...fieldPaths(JSON.parse(failed.stderr)).map((path) => `json error: ${path}`),
  ];
  for (const line of ['--version', '--help', '-h', 'status --no-such-flag', 'status --config none --help']) {
    names.push(`exit ${line}: ${(await runInProcess(line.split(' '))).status}`);
  }
  return names;
}

async function namesOfNode(scratch: string): Promise<string[]> {
  const dataDir = join(scratch, 'n1');
  const cli = new JsonRecorder(dataDir);
  const keys = await cli.spawn<{ key: string; environment: string }[]>('config describe');
  const meshPort = await steadyPort();
  await cli.spawn(`init --node n1 --set mesh.listen=127.0.0.1:${meshPort}`, ['--data', dataDir]);
  await cli.spawn('config check', ['--data', dataDir]);
  const imapsPort = await steadyPort();
  const sets = [
    'hostname=mx.example.org',
    `imaps.listen=127.0.0.1:${imapsPort}`,
    `submissions.listen=127.0.0.1:${await steadyPort()}`,
    `acme.listen=127.0.0.1:${await steadyPort()}`,
    // Nothing listens there, so every lookup fails at once.
    `dns.servers=127.0.0.1:${await steadyPort()}`,
  ];
  // Nothing listens there either. At this level only the test record is sent, so the status does not depend on timing.
  const shipping = [`log.syslog.url=tcp://127.0.0.1:${await steadyPort()}`, 'log.syslog.level=fatal'];
  const keyFile = join(scratch, 'store.key');
  await cli.spawn('store keygen', [keyFile]);
  const pools = 'courier.sources=news=127.0.0.9';
  const node = await RingpostNode.start({ dataDir, sets: [...sets, ...shipping, pools, `store.keyFile=${keyFile}`] });
  const relay = await startRemote({ RCPT: '451 4.7.1 try again later' });
  try {
    await recordDirectory(cli, scratch);
    await recordDkim(cli);
    await recordReports(cli);
    await recordMailbox(cli, scratch);
    await recordSpam(cli, scratch);
    await recordSync(cli, imapsPort);
    const setup = `setup ann@example.org --hostname mx.example.org --no-acme --set ${sets.join(' --set ')}`;
    await cli.spawn(setup, ['--data', join(scratch, 'set-up')]);
    await cli.run('doctor --only dns --set hostname=localhost');
    await cli.run('log-shipping test');
    await recordQueue(cli, relay.port);
    const served = await httpNames(`http://127.0.0.1:${node.httpPort}`);
    const second = [
      '--data',
      join(scratch, 'n2'),
      '--node',
      'n2',
      '--set',
      `mesh.listen=127.0.0.1:${await steadyPort()}`,
    ];
    await recordWebhooks(cli, node.httpPort);
    await recordScheduled(cli, node.httpPort);
    await recordBackups(cli, scratch);
    await recordCertificates(cli, await steadyPort());
    await recordCluster(cli, meshPort, second);
    return [
      ...keys.flatMap(({ key, environment }) => [`config ${key}`, `environment ${environment}`]),
      ...cli.names,
      ...served,
      `exit SIGTERM: ${(await node.stop()).code}`,
    ];
  } finally {
    await node.kill();
    await relay.stop();
  }
}
