/** The problems of one node, as the status of another node, `config check` and the metrics report them. */
// Tier: long
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { statusJson } from '../../cluster/admin/status/screens.ts';
import { nodeProgram } from '../../drill/harness/child.ts';
import { startCluster } from '../../drill/harness/process-cluster.ts';
import type { ClusterNode } from '../../drill/harness/process-cluster-node.ts';
import { runCommand } from '../../drill/harness/process-command.ts';
import { programPath } from '../../drill/harness/process-node.ts';
import { until } from '../../drill/harness/wait.ts';
import { systemRandom } from '../../runtime/base/random.ts';
import { makeSelfSigned } from '../../runtime/lifecycle/self-signed.ts';
import { atEnd, fewShards, tempDir } from '../support/process-place.ts';

void test("status: a peer's expired certificate for another name is reported until it is replaced", async (t) => {
  const directory = tempDir(t);
  const [certificate, key] = [join(directory, 'c.pem'), join(directory, 'k.pem')];
  const install = async (hostname: string, issuedMs: number): Promise<void> => {
    const pem = await makeSelfSigned(hostname, issuedMs, systemRandom);
    writeFileSync(certificate, pem.certificate);
    writeFileSync(key, pem.key);
  };
  await install('other.example.org', Date.UTC(2001, 0));
  const sets = [`tls.certificate=${certificate}`, `tls.key=${key}`, 'hostname=mx2.example.org'];
  const cluster = await startCluster({
    nodes: 2,
    shards: fewShards,
    formed: 1,
    directory,
    proxies: false,
    setsOf: { n2: sets },
  });
  atEnd(t, () => cluster.close());
  const [n1, n2] = cluster.nodes as [ClusterNode, ClusterNode];
  await cluster.join(n2, n1);

  const certificateProblems = (problems: readonly { code: string; nodes?: readonly string[] }[]): string =>
    problems
      .filter(({ code }) => code.startsWith('certificate'))
      .map(({ code, nodes }) => `${code} ${nodes?.join()}`)
      .join(', ');
  const untilReported = (expected: string): Promise<number> => {
    const isSo = async (): Promise<boolean> =>
      certificateProblems(statusJson((await n1.report())!).problems) === expected;
    return until(`n1 reports "${expected}"`, isSo, 60_000, 250);
  };
  const metrics = async (): Promise<string> => await (await fetch(`http://127.0.0.1:${n2.httpPort}/metrics`)).text();
  const configWarnings = async (): Promise<string> => {
    const words = ['config', 'check', '--data', n2.dir, ...sets.flatMap((set) => ['--set', set])];
    return (await runCommand(nodeProgram(), [programPath, ...words], '')).stderr;
  };
  const both = 'certificateExpired n2, certificateWrongName n2';
  await untilReported(both);
  const own = await n2.ask<{ problems: { code: string }[] }>(['status']);
  assert.equal(certificateProblems(own.problems), both, 'its own status lists each once');
  assert.match(await configWarnings(), /certificateExpired.*certificateWrongName/s);
  assert.match(await metrics(), /^ringpost_certificate_expiry_timestamp_seconds\S* 12\d{8}$/m);
  assert.match(await metrics(), /^ringpost_certificate_wrong_name\S* 1$/m);

  await install('*.example.org', Date.now());
  await untilReported('');
  assert.doesNotMatch(await configWarnings(), /certificate/);
  assert.match(await metrics(), /^ringpost_certificate_expiry_timestamp_seconds\S* [2-9]\d{9}$/m);
  assert.match(await metrics(), /^ringpost_certificate_wrong_name\S* 0$/m);
});
