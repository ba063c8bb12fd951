/** That the drill with several nodes sees what it is for: against a stand-in that is wrong on purpose. */
// Tier: long
import { deepEqual, equal, match } from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { nodeProgram, repositoryRoot } from '../../../../drill/harness/child.ts';
import { type CliResult, runCommand } from '../../../../drill/harness/process-command.ts';
import { usualFaultKinds } from '../../../../drill/cluster/fault-plan.ts';

function drillOf(fault: string, faults: string): Promise<CliResult> {
  const fake = join(repositoryRoot, 'test/tools/drill/fake/fake-cluster.ts');
  const words = [
    ...['drill/main.ts', '--json', '--nodes', '3', '--minutes', '0.1', '--faults', faults, '--seed', '7'],
    ...['--recipients', '3', '--sample', '3', '--in-only', '--program', fake],
  ];
  return runCommand(nodeProgram(), words, '', { environment: { RINGPOST_FAKE: fault }, timeoutMs: 120_000 });
}

interface Counts {
  readonly accepted: number;
  readonly found: number;
  readonly lost: number;
  readonly doubled: number;
  readonly refused: number;
  readonly inDoubt: number;
  readonly faults: Readonly<Record<string, number>>;
  readonly failover: { readonly p50: number; readonly p99: number; readonly max: number };
  readonly differing: number;
  readonly wrongAnswers: number;
  readonly failures: readonly string[];
  readonly wrong: readonly string[];
  /** In place of all else: why the drill broke off. */
  readonly error?: string;
}

function counts(result: CliResult): Counts {
  match(result.stdout.toString('utf8'), /^\{.*\}\n$/, result.stderr);
  return JSON.parse(result.stdout.toString('utf8')) as Counts;
}

void test('cluster drill: a sound cluster passes, through every kind of fault', async () => {
  // A stalled disk needs strace, and the stand-in syncs nothing.
  const kinds = usualFaultKinds.filter((kind) => kind !== 'diskStall');
  const result = await drillOf('', kinds.join());
  const { accepted, found, lost, doubled, faults, failover, failures, wrong, error } = counts(result);
  // As values: of a long failure, the end is what gets shown.
  deepEqual({ error, failures, wrong }, { error: undefined, failures: [], wrong: [] }, result.stderr);
  equal(result.status, 0, result.stderr + result.stdout.toString('utf8'));
  equal(found, accepted);
  equal(accepted > 30, true, 'a drill of some 20 s sends more than a few mails');
  equal([lost, doubled].join(), '0,0');
  deepEqual(
    kinds.filter((kind) => faults[kind] === 0),
    [],
    result.stderr,
  );
  equal(failover.max > 0 && failover.p50 <= failover.p99 && failover.p99 <= failover.max, true);
});

void test('cluster drill: a node that answers before it has written is seen to lose', async () => {
  // Not one alone: it may hit a node that took no mail in its last 0.3 s.
  const result = await drillOf('early', 'kill,kill,kill,kill');
  equal(result.status, 1);
  equal(counts(result).lost > 0, true, result.stderr);
});

void test('cluster drill: a cluster that does not know a resend is seen to double it', async () => {
  const result = await drillOf('doubles', 'stop');
  equal(result.status, 1);
  equal(counts(result).doubled > 0, true, result.stderr);
});

void test('cluster drill: three faults at once are told apart', async (t) => {
  const result = await drillOf('lags,refuses,dies', 'delay');
  equal(result.status, 1);
  const { differing, wrongAnswers, failures } = counts(result);
  await t.test('a node that shows less than another is seen', () => equal(differing > 0, true, result.stderr));
  await t.test('a known recipient who is refused for good is seen', () => equal(wrongAnswers > 0, true, result.stderr));
  await t.test('a node that ends by itself is seen, with its status', () =>
    match(failures.join(), /n3 .*exit status 3/, result.stderr),
  );
});

void test('cluster drill: two nodes, and a fault that there is not, are wrong usage', async () => {
  const two = await runCommand(nodeProgram(), ['drill/main.ts', '--nodes', '2']);
  equal(two.status, 2);
  match(two.stderr, /^drill: --nodes /);
  const flood = await runCommand(nodeProgram(), ['drill/main.ts', '--nodes', '3', '--faults', 'flood']);
  match(flood.stderr, /^drill: --faults .*kill, stop, .*"flood"/);
});
