/**
 * Turns the findings of the rules into episodes: an alert fires once its condition has lasted, and resolves once it has stayed away.
 *
 * The waiting times are measured here on the monotonic clock and are not handed over. So a new notifier, or one that has just
 * started, waits in full before it fires or resolves anything.
 */
import type { Clock } from '../../../runtime/base/clock.ts';
import { randomText } from '../../../runtime/base/ids.ts';
import type { Random } from '../../../runtime/base/random.ts';
import { type Alert, type Episode, isFiring, keyOf } from './ledger.ts';
import type { Facts, Finding, RuleTable } from './rules.ts';

export interface Evaluation {
  /** The episodes that are new, resolved, or still firing. */
  readonly episodes: readonly Episode[];
  readonly pending: readonly Alert[];
}

const textCharactersMax = 500;
const repeatsMax = 20;

export class Evaluator {
  readonly #clock: Clock;
  readonly #random: Random;
  /** Since when a cause has been present, or the condition of an episode absent. */
  #timers = new Map<string, number>();

  constructor(clock: Clock, random: Random) {
    this.#clock = clock;
    this.#random = random;
  }

  /** Call this when another node notifies. */
  reset(): void {
    this.#timers.clear();
  }

  evaluate(rules: RuleTable, facts: Facts, known: readonly Episode[]): Evaluation {
    const [nowMs, monotonicMs] = [Math.floor(this.#clock.nowMs()), this.#clock.monotonicMs()];
    const before = this.#timers;
    this.#timers = new Map();
    const lastedMs = (timer: string): number => {
      const sinceMs = before.get(timer) ?? monotonicMs;
      this.#timers.set(timer, sinceMs);
      return monotonicMs - sinceMs;
    };
    const episodes: Episode[] = [];
    const pending: Alert[] = [];
    for (const [alert, rule] of Object.entries(rules)) {
      const firing = known.filter((episode) => episode.alert === alert && isFiring(episode));
      const fires = (node: string | null): boolean => firing.some((episode) => episode.node === node);
      const findings = rule.find(facts, fires).map((finding) => ({
        ...finding,
        summary: finding.summary.slice(0, textCharactersMax),
        fix: finding.fix.slice(0, textCharactersMax),
      }));
      const waitMs = facts.setting(rule.waits ?? 'alerts.fireAfter');
      const covers = (episode: Episode, { node, sinceMs = 0 }: Finding): boolean =>
        episode.node === node && (sinceMs <= episode.startedMs + waitMs || sinceMs > nowMs);
      const isNew = (finding: Finding): boolean =>
        !fires(finding.node) || (firing.length < repeatsMax && !firing.some((episode) => covers(episode, finding)));
      for (const episode of firing) {
        const finding = findings.find(({ node }) => node === episode.node);
        const { summary, fix } = finding !== undefined && covers(episode, finding) ? finding : episode;
        const isAbsent = finding === undefined && rule.isKnown(facts, episode.node);
        const isOver = isAbsent && lastedMs(episode.id) >= facts.setting('alerts.resolveAfter');
        const updatedMs = Math.max(nowMs, episode.updatedMs + 1);
        const resolvedMs = isOver ? Math.max(nowMs, episode.startedMs) : null;
        episodes.push({ ...episode, summary, fix, updatedMs, resolvedMs });
      }
      for (const { node, summary, fix, sinceMs, causes = [] } of findings.filter(isNew)) {
        const timers = (causes.length === 0 ? [''] : causes).map((cause) => `${keyOf({ alert, node })} ${cause}`);
        const forMs = Math.max(...timers.map(lastedMs));
        const found: Alert = {
          alert,
          node,
          severity: rule.severity,
          summary,
          fix,
          startedMs: nowMs - Math.round(forMs),
        };
        // A later event waits its own time, or its episode would start too early to cover it.
        if (forMs >= waitMs && sinceMs !== undefined) for (const timer of timers) this.#timers.delete(timer);
        if (forMs < waitMs) pending.push(found);
        else
          episodes.push({
            ...found,
            id: randomText(this.#random, 16),
            resolvedMs: null,
            updatedMs: nowMs,
            receivers: {},
          });
      }
    }
    return { episodes, pending };
  }
}
