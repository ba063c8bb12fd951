/** Runs the office through the months of `activity.ts`. A finding does not end the run, so that one run shows them all. */
import { hourMs } from '../../../runtime/base/durations.ts';
import type { ClockStatus } from '../../../runtime/node/clock-status.ts';
import { awakeMs } from '../../harness/awake.ts';
import { allFinished, pause, until } from '../../harness/wait.ts';
import { dropPageCache, injectFault, type MonthlyFault, planMonthlyFaults } from '../faults.ts';
import { judgeMemory } from '../memory.ts';
import { WorkingOffice } from '../office.ts';
import type { FaultKind, OfficeOptions } from '../options.ts';
import { isOfficePassed, judgeWork, type OfficeResult } from '../report.ts';
import { type ClusterStage, limited, waitMsMax } from '../stage-cluster.ts';
import { StageWatch } from '../stage-watch.ts';
import type { Finding } from '../stage.ts';
import { activities } from './activities.ts';
import type { Activity, Year } from './activity.ts';
import type { YearClock } from './clock.ts';
import { expireQuarantine } from './retention.ts';

type Step = 'setUp' | 'begin' | 'work' | 'check' | 'finish';

/** Mail is kept for as long, so each message that reaches that age has been searched for. */
const searchEveryMonths = 3;

export class YearRun {
  readonly #options: OfficeOptions;
  readonly #stage: ClusterStage;
  readonly #clock: YearClock;
  readonly #office: WorkingOffice;
  readonly #watch: StageWatch;
  readonly #activities: ReadonlyMap<string, Activity>;
  readonly #faults: Partial<Record<FaultKind, number>> = {};
  readonly #findings: Finding[] = [];
  readonly #problems: string[] = [];
  #background: Record<string, number> = {};
  #cacheDrops = 0;
  #monthsDone = 0;
  #workedMs = 0;

  constructor(options: OfficeOptions, stage: ClusterStage, clock: YearClock) {
    this.#options = options;
    this.#stage = stage;
    this.#clock = clock;
    this.#office = new WorkingOffice(stage);
    this.#watch = new StageWatch(stage);

    const known = Object.keys(activities);
    const chosen = options.year?.activities ?? known;
    const unknown = chosen.find((name) => !known.includes(name));
    if (unknown !== undefined) throw new Error(`--activities must be a list of ${known.join(', ')}, not "${unknown}".`);

    const year: Year = {
      stage,
      place: this.#office.place,
      admin: this.#office.admin,
      months: clock.months,
      get month() {
        return clock.month;
      },
      nowMs: () => clock.nowMs(),
      rest: (pid) => clock.rest(pid),
    };
    this.#activities = new Map(
      known.filter((name) => chosen.includes(name)).map((name) => [name, activities[name]!(year)]),
    );
  }

  async run(): Promise<Omit<OfficeResult, 'cores' | 'kept'>> {
    try {
      await this.#play();
    } catch (error) {
      this.#stage.announce(`the drill stops: ${(error as Error).message}`);
      this.#problems.push(`the drill stopped: ${(error as Error).stack}`);
    }
    this.#record(this.#office.place.takeFindings());

    const activity: Record<string, number> = { ...this.#background, 'cache drops': this.#cacheDrops };
    for (const each of this.#activities.values()) Object.assign(activity, each.counts?.());
    const idle = Object.keys(activity).filter((name) => activity[name] === 0);
    if (this.#monthsDone >= 12 && this.#options.year?.activities === null)
      this.#problems.push(...idle.map((name) => `a feature was idle: no ${name}`));

    const operations = this.#office.tallies();
    return {
      seed: this.#stage.seed,
      months: this.#monthsDone,
      minutes: Number((this.#workedMs / 60_000).toFixed(1)),
      faults: this.#faults,
      operations,
      predictions: this.#office.predictions(),
      activity,
      // The work of a month is fixed, so neither verdict depends on its minutes.
      memory: judgeMemory(this.#watch.samples, 0),
      findings: this.#findings,
      problems: [...this.#watch.crashes(), ...this.#problems, ...judgeWork(operations, 0)],
      loggedErrors: this.#watch.loggedErrors(),
    };
  }

  async #play(): Promise<void> {
    const stage = this.#stage;
    stage.announce(`forming a cluster of 3 nodes, seed ${stage.seed}`);
    await stage.form();
    stage.announce('setting up the office');
    await limited('the set-up', this.#office.setUp());
    await this.#each('setUp');

    for (const fault of planMonthlyFaults(this.#options, this.#clock.months)) {
      await this.#nextMonth();
      await this.#each('begin');
      await this.#work(fault);
      if (this.#clock.month % 2 === 0) await this.#dropCaches();
      await this.#check();
      this.#monthsDone++;
    }

    await this.#each('finish');
    this.#problems.push(...(await this.#watch.inspect()));
    if (this.#activities.has('backups')) this.#background = await this.#watch.activity();
    this.#record(this.#office.place.takeFindings());

    // A restore would destroy the evidence of a failure.
    const isClean = isOfficePassed({ findings: this.#findings, problems: this.#problems });
    if (isClean && this.#options.kinds.includes('restore')) await this.#restore();
  }

  async #nextMonth(): Promise<void> {
    const stage = this.#stage;
    const clock = this.#clock;
    const { place } = this.#office;
    // A message that waits for a retry would be a month old, and bounce.
    await place.expectSoon(`The queue of month ${clock.month}`, async () => {
      const { domains } = await stage.admin<{ domains: { items: number }[] }>('queue-domains', { after: null });
      return domains.every(({ items }) => items === 0) ? null : `does not drain: ${JSON.stringify(domains)}`;
    });
    // A message in doubt may have been sent again since the comparison, and its record expires with the month.
    await this.#office.checkRepeats();

    clock.nextMonth();
    stage.announce(`month ${clock.month}: ${new Date(clock.nowMs()).toISOString().slice(0, 10)}`);
    for (const node of stage.members) {
      const isAccepted = async (): Promise<boolean> => {
        const { nowMs, jump } = (await node.life.admin<ClockStatus>('clock-status'))!;
        return jump === null && Math.abs(nowMs - clock.nowMs()) < hourMs;
      };
      await until(`${node.id} accepts the new time`, isAccepted, waitMsMax, 200);
    }

    clock.runSkippedTimers();
    await stage.waitHealthy();
    await this.#guard('the expiry of the quarantine', expireQuarantine(place));
  }

  async #work(fault: MonthlyFault | null): Promise<void> {
    const zeroMs = awakeMs() - this.#workedMs;
    this.#watch.start(() => awakeMs() - zeroMs);
    try {
      const others = [...this.#activities.keys()].map((name) => this.#step(name, 'work'));
      await allFinished([limited('the work', this.#office.workMonth()), this.#inject(fault), ...others]);
    } finally {
      this.#watch.stop();
      this.#workedMs = awakeMs() - zeroMs;
    }
  }

  async #inject(fault: MonthlyFault | null): Promise<void> {
    if (fault === null) return;

    await pause(fault.atMs);
    await injectFault(this.#stage, fault.kind, fault);
    this.#faults[fault.kind] = (this.#faults[fault.kind] ?? 0) + 1;
  }

  async #dropCaches(): Promise<void> {
    await allFinished(this.#stage.members.map(dropPageCache));
    this.#cacheDrops++;
  }

  async #check(): Promise<void> {
    this.#stage.note('comparing the cluster with the model');
    await limited('settling', this.#office.settle());
    const { month, months } = this.#clock;
    const isThorough = (position: number): boolean => month === months || (position + month) % searchEveryMonths === 0;
    this.#record(await limited('the check', this.#office.check(isThorough)));
    this.#stage.note('the mail is compared');
    await this.#each('check');
    // The checks may have left sessions open.
    await this.#office.pause();
  }

  async #restore(): Promise<void> {
    await this.#stage.backUp();
    this.#stage.announce('all nodes are destroyed; restoring the last backup');
    await this.#stage.restore();
    this.#faults.restore = 1;
    await this.#check();
  }

  async #each(step: Step): Promise<void> {
    for (const name of this.#activities.keys()) await this.#step(name, step);
    this.#record(this.#office.place.takeFindings());
  }

  #step(name: string, step: Step): Promise<void> {
    return this.#guard(`${name}.${step}`, this.#activities.get(name)![step]?.());
  }

  async #guard(what: string, work: Promise<void> | undefined): Promise<void> {
    if (work === undefined) return;

    const startMs = awakeMs();
    try {
      await limited(what, work);
      this.#stage.note(`${what} took ${Math.round(awakeMs() - startMs)} ms`);
    } catch (error) {
      this.#stage.announce(`${what} failed: ${(error as Error).message}`);
      this.#problems.push(`${what} failed in month ${this.#clock.month}: ${(error as Error).stack}`);
    }
  }

  #record(findings: readonly Finding[]): void {
    this.#findings.push(...findings.map(({ kind, text }) => ({ kind, text: `${text} (month ${this.#clock.month})` })));
    if (findings.length > 0) this.#stage.announce(`${findings.length} findings, the first: ${findings[0]!.text}`);
  }
}
