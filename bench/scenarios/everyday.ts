/** `everyday`: what mail clients do all day beside Dovecot, and real mail beside Postfix, rspamd and Dovecot. */
import { type ClientTimes, measureClients } from '../everyday/clients.ts';
import { measureReceiving, type ReceivingCosts, type ReceivingRound } from '../everyday/receiving.ts';
import { withRun } from '../everyday/run.ts';
import { fullMessages, stepGroups } from '../everyday/steps.ts';
import { corpusMessages } from '../load/corpus-files.ts';
import { mean } from '../measure/comparison.ts';
import { median } from '../measure/medians.ts';
import { enterOwnNamespaces, startNameServer } from '../peers/checking-services.ts';
import type { Report, Verdict } from '../report.ts';
import { checkoutsOf } from '../scaling/checkouts.ts';
import { BenchUsageError } from '../settings.ts';
import { targets } from '../targets.ts';
import type { Scenario } from './scenario.ts';

const stepNames: readonly string[] = [...stepGroups, 'receive'];

export const everyday: Scenario = {
  what: 'the IMAP commands of a day with a --corpus beside Dovecot, and real mail beside Postfix, rspamd and Dovecot',
  defaults: {
    sessions: [1],
    sizesKib: [1],
    modes: ['one-per-connection'],
    messages: fullMessages,
    mails: 250,
    rounds: 3,
    nodes: [1, 3],
    roundTripMs: 0,
  },
  async run(settings, progress) {
    const steps = settings.steps.length === 0 ? stepNames : settings.steps;
    const unknown = steps.find((step) => !stepNames.includes(step));
    if (unknown !== undefined) throw new BenchUsageError(`--steps takes ${stepNames.join(', ')}, not "${unknown}".`);
    const groups = stepGroups.filter((group) => steps.includes(group));
    const options = { settings, progress, checkouts: checkoutsOf(settings.compare) };
    enterOwnNamespaces();
    const corpus = corpusMessages(settings.corpus).slice(0, settings.messages);

    const reports: Report[] = [];
    await withRun(options, async (outer) => {
      const { child, key } = await startNameServer(outer.makeDirectory('bare'));
      outer.atEnd(() => child.kill());
      for (const nodes of groups.length === 0 ? [] : settings.nodes) {
        const times = await withRun(options, (run) => measureClients(run, corpus, nodes, groups));
        reports.push(clientsReport(times, nodes, settings.roundTripMs));
      }
      if (steps.includes('receive')) reports.push(receivingReport(await measureReceiving(outer, key)));
    });
    return {
      servers: [...new Set(reports.flatMap(({ servers }) => servers))],
      tables: reports.flatMap(({ tables }) => tables),
      verdicts: reports.flatMap(({ verdicts }) => verdicts),
      data: reports.map(({ data }) => data),
    };
  },
};

const verdict = (what: string, ratio: number, max: number): Verdict => ({
  holds: ratio <= max,
  text: `${what}: ${ratio.toFixed(2)} (target: ${max} or less)`,
});

/** @param sides Dovecot first, and this checkout last */
export function clientsReport(sides: readonly ClientTimes[], nodes: number, roundTripMs: number): Report {
  const steps = Object.keys(sides[0]!.timesMs);
  const times = steps.map((step) => sides.map(({ timesMs }) => median(timesMs[step]!)));
  const means = sides.map((_, side) => Math.exp(mean(times.map((row) => Math.log(row[side]!)))));
  const ratiosOf = (row: readonly number[]): number[] => row.slice(0, -1).map((ms) => row.at(-1)! / ms);
  const overDovecot = times.map((row) => ratiosOf(row)[0]!);
  const worst = Math.max(...overDovecot);

  const servers = sides.map(({ label }) => label);
  const names = servers.with(0, 'Dovecot');
  const delay = roundTripMs === 0 ? '' : `, ${roundTripMs} ms between nodes and back`;
  const table = {
    title: nodes === 1 ? 'one node' : `${nodes} nodes, with the client at a follower${delay}`,
    heads: ['step', ...names.map((name) => `${name} ms`), ...names.slice(0, -1).map((name) => `over ${name}`)],
    rows: [...times, means].map((row, at) => [steps[at] ?? 'geometric mean', ...row, ...ratiosOf(row)]),
  };
  const verdicts = [
    verdict('one node over Dovecot, geometric mean', ratiosOf(means)[0]!, targets.everyday.meanMax),
    verdict(`the worst step, ${steps[overDovecot.indexOf(worst)]}`, worst, targets.everyday.stepMax),
  ];
  return { servers, tables: [table], verdicts: nodes === 1 ? verdicts : [], data: { nodes, sides } };
}

function receivingReport(sides: readonly ReceivingCosts[]): Report {
  const fields = ['cpuMs', 'deferredCpuMs', 'sessionMs', 'memoryMib'] as const;
  const figure = ({ rounds }: ReceivingCosts, field: keyof ReceivingRound): number =>
    median(rounds.map((round) => round[field]));
  const table = {
    title: 'real mail, each message on a new TLS connection',
    heads: ['server', 'cpu ms/msg', 'of that deferred', 'session ms', 'RssAnon MiB'],
    rows: sides.map((side) => [side.label, ...fields.map((field) => figure(side, field))]),
  };
  const ratio = figure(sides.at(-1)!, 'cpuMs') / figure(sides[0]!, 'cpuMs');
  const verdicts = [verdict('CPU for real mail over that of the three peers', ratio, targets.everyday.cpuRatioMax)];
  return { servers: sides.map(({ label }) => label), tables: [table], verdicts, data: sides };
}
