/** The rules as a thread sees them. It follows their index, and reads the rules of a scope when a message first needs them. */
import type { Clock } from '../../../runtime/base/clock.ts';
import { OperationError } from '../../../runtime/base/errors.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import type * as Evaluator from './evaluate.ts';
import {
  type Action,
  type Evaluation,
  mailRules,
  type Rule,
  type RuledMail,
  type RuleIndex,
  rulesTopic,
  type ScopeRules,
} from './protocol.ts';

export interface RuleContext {
  readonly core: CoreApi;
  readonly clock: Clock;
  /** Set by `rule test`, which reads the directory afresh, runs only some scopes, and sees each step. */
  readonly trial?: Pick<Evaluator.RuleSource, 'directory' | 'observe'> & { hasScope(scope: string): boolean };
}

export const ruleAskOptions = { principal: { kind: 'node', id: 'rules' }, timeoutMs: 20_000 } as const;

const confirmedMs = 50;

class LiveRules {
  readonly #core: CoreApi;
  readonly #scopes = new Map<string, ScopeRules>();
  /** Null until the topic has published. */
  #revisions: ReadonlyMap<string, number> | null = null;
  #confirmedAtMs = -Infinity;

  constructor(core: CoreApi) {
    this.#core = core;
    try {
      core.subscribe(rulesTopic, (index) => {
        const revisions = (this.#revisions = new Map(index as RuleIndex));
        for (const scope of this.#scopes.keys()) if (!revisions.has(scope)) this.#scopes.delete(scope);
      });
    } catch (error) {
      // A core without topics is asked for each message.
      if (!(error instanceof OperationError)) throw error;
    }
  }

  get areKnownEmpty(): boolean {
    return this.#revisions?.size === 0;
  }

  /** Returns the revision of each scope that has rules. */
  async revisions(): Promise<ReadonlyMap<string, number>> {
    if (this.#revisions !== null) return this.#revisions;
    return new Map(await this.index());
  }

  async index(): Promise<RuleIndex> {
    try {
      return await this.#core.query(mailRules, { kind: 'index' } as const, ruleAskOptions);
    } catch (error) {
      // No rule can be stored while a node of an earlier release is a member.
      if (error instanceof OperationError && error.code === 'unknownActorKind') return [];
      throw error;
    }
  }

  /** Reads the index now, for a caller that has just changed it. The topic may follow a moment later. */
  async catchUp(): Promise<void> {
    const before = this.#revisions;
    if (before === null) return;
    const index = await this.index();
    // An index that the topic has published meanwhile may be newer, and is then not replaced.
    const newest = Math.max(0, ...this.#revisions!.values());
    const isNewer = index.some(([, revision]) => revision > newest);
    if (this.#revisions === before || isNewer) this.#revisions = new Map(index);
  }

  /** As `catchUp`, unless that has just been done. Returns true if a scope has changed since `used` was current. */
  async confirm(used: ReadonlyMap<string, number>, nowMs: number): Promise<boolean> {
    if (nowMs - this.#confirmedAtMs >= confirmedMs) {
      await this.catchUp();
      this.#confirmedAtMs = nowMs;
    }
    const current = this.#revisions ?? used;
    return current !== used && [...used].some(([scope, revision]) => current.get(scope) !== revision);
  }

  /** Returns the same array until the scope changes. */
  async rulesOf(scope: string, revision: number): Promise<ScopeRules['rules']> {
    const known = this.#scopes.get(scope);
    if (known?.revision === revision) return known.rules;
    const read = await this.#core.query(mailRules, { kind: 'scope', scope } as const, ruleAskOptions);
    this.#scopes.set(scope, read);
    return read.rules;
  }
}

const byCore = new WeakMap<CoreApi, LiveRules>();

export function liveRules(core: CoreApi): LiveRules {
  if (!byCore.has(core)) byCore.set(core, new LiveRules(core));
  return byCore.get(core)!;
}

/** Returns true if it is certain that there are no rules, so that the caller can skip `matchRules`. */
export const hasNoRules = (core: CoreApi): boolean => liveRules(core).areKnownEmpty;

/** Returns the archives and redirects of the rules that are not off, each with its rule. */
export async function ruleTargets(
  core: CoreApi,
): Promise<(Extract<Action, { address: string }> & { readonly rule: Rule })[]> {
  const live = liveRules(core);
  const rules: Rule[] = [];
  for (const [scope, revision] of await live.revisions()) rules.push(...(await live.rulesOf(scope, revision)));
  return rules
    .filter(({ mode }) => mode !== 'off')
    .flatMap((rule) => rule.actions.flatMap((action) => ('address' in action ? [{ ...action, rule }] : [])));
}

let evaluator: Promise<typeof Evaluator> | undefined;

/** Loads the Sieve engine on first use. The simulator calls it beforehand, because an import takes real time. */
export const loadRuleEvaluator = (): Promise<typeof Evaluator> => (evaluator ??= import('./evaluate.ts'));

/**
 * Runs the rules on a message. Returns null if none matches.
 * @throws {OperationError} transient if the rules or the directory cannot be read
 */
export async function matchRules(context: RuleContext, mail: RuledMail): Promise<Evaluation | null> {
  const live = liveRules(context.core);
  const revisions = await live.revisions();
  if (revisions.size === 0) return null;
  const { evaluate } = await loadRuleEvaluator();
  const evaluation = await evaluate(context, revisions, mail);

  // The topic can lag for seconds in a failover. An address in an outdated rule may have another owner by then.
  const sendsOn =
    context.trial === undefined &&
    evaluation?.matches.flat().some(({ actions }) => actions.some((action) => 'address' in action));
  const isOutdated = sendsOn === true && (await live.confirm(revisions, context.clock.monotonicMs()));
  return isOutdated ? evaluate(context, await live.revisions(), mail) : evaluation;
}
