/** The shipped alert rules and the example configuration, checked by promtool. */
import { test } from 'node:test';
import { expectDone, runCommand } from '../../drill/harness/process-command.ts';
import { requiresTool } from '../../drill/harness/tools.ts';

const checks = [
  'check config --syntax-only packaging/monitoring/prometheus.yml',
  'check rules --lint-fatal packaging/monitoring/ringpost.rules.yml',
  'test rules test/tools/packaging/monitoring/cluster.yml',
  'test rules test/tools/packaging/monitoring/mail.yml',
  'test rules test/tools/packaging/monitoring/node.yml',
];

for (const line of checks) {
  void test(`promtool ${line}`, requiresTool('promtool'), async () => {
    expectDone(await runCommand('promtool', line.split(' ')), line);
  });
}
