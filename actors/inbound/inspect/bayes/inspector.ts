/**
 * Scores messages with this thread's copy of the model. The copy follows the model in the background, so a message costs no
 * query, and an unavailable model delays no mail: the last copy is used, or none.
 */
import { waitAtMost } from '../../../../runtime/base/waiting.ts';
import { FeatureCheck } from '../../../../runtime/node/feature-check.ts';
import { modelChangedTopic } from '../../spam-model/protocol.ts';
import type { Hooks, InspectedMail, Inspector, Step, Verdict } from '../inspector.ts';
import type { InspectorContext } from '../inspector-row.ts';
import { ModelCopy } from './model-copy.ts';

type Context = Pick<InspectorContext, 'core' | 'clock' | 'log' | 'setting'>;

/** The first messages after a start wait at most this long for the model. */
const firstLoadMsMax = 3_000;
const retryMs = 5_000;

export class BayesInspector implements Inspector {
  readonly name = 'bayes';
  readonly #context: Context;
  readonly #copy: ModelCopy;
  readonly #feature: FeatureCheck;
  readonly #unsubscribe: () => void;
  #firstLoad: Promise<void> | null;
  #isUpdating = false;
  #isStale = true;
  /** True while the model could never be read. */
  #isUnavailable = true;
  #retryAtMs = 0;

  constructor(context: Context) {
    const { core, clock } = context;
    this.#context = context;
    this.#copy = new ModelCopy(core);
    this.#feature = new FeatureCheck(core, clock, 'spamLearning');
    this.#firstLoad = waitAtMost(clock, firstLoadMsMax, this.#update()).then(() => {
      this.#firstLoad = null;
    });
    this.#unsubscribe = core.subscribe(modelChangedTopic, () => {
      this.#isStale = true;
      void this.#update();
    });
  }

  open(): Hooks {
    return {
      data: (mail, step) => this.#firstLoad?.then(() => this.#inspect(mail, step)) ?? this.#inspect(mail, step),
    };
  }

  stop(): void {
    this.#unsubscribe();
  }

  #inspect({ bytes, recipients }: InspectedMail, { findings }: Step): Verdict | null {
    if (this.#isStale && this.#context.clock.monotonicMs() >= this.#retryAtMs) void this.#update();
    if (findings.isAllowed === true) return null;
    if (this.#isUnavailable) return { kind: 'accept', reasons: [{ check: 'bayes', result: 'unavailable' }] };
    const readers = recipients.flatMap<string | null>(({ mailboxIds }) =>
      mailboxIds.length > 0 ? mailboxIds : [null],
    );
    const found = this.#copy.model.classify(bytes, readers);
    if (found === null) return null;

    // An upgrade alone must not start to junk mail with a model that was silent before.
    const isReported = this.#context.setting('spam.signals') === 'report' && this.#copy.model.isSmallFor(readers);
    const { result, score, evidence } = found;
    const detail = `evidence ${evidence.toFixed(2)}${isReported ? `, would add ${score.toFixed(1)}` : ''}`;
    return { kind: 'accept', reasons: [{ check: 'bayes', result, score: isReported ? 0 : score, detail }] };
  }

  async #update(): Promise<void> {
    if (this.#isUpdating) return;
    this.#isUpdating = true;
    try {
      // Without the feature nothing has been learned.
      while (this.#isStale && (await this.#feature.isOn())) {
        this.#isStale = false;
        await this.#copy.update();
      }
      this.#isUnavailable = false;
    } catch (error) {
      this.#isStale = true;
      this.#context.log.warn({ err: error }, 'the spam model could not be read');
    } finally {
      this.#isUpdating = false;
      this.#retryAtMs = this.#context.clock.monotonicMs() + retryMs;
    }
  }
}
