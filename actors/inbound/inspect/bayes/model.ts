/** A thread's copy of the samples, with the token counts of those that are shared (`sharing.ts`). */
import { type Label, labels } from '../../spam-lessons/protocol.ts';
import type { ModelChanges, StoredSample } from '../../spam-model/protocol.ts';
import { tokenAt, tokenCount } from './samples.ts';
import { type Classification, classify } from './scoring.ts';
import { samplesMin, sharedCounts } from './sharing.ts';
import { tokenSpace, tokensOf } from './tokens.ts';

type ByLabel<Value> = Record<Label, Value>;

export class BayesModel {
  /** Oldest first. */
  readonly #samples = new Map<number, StoredSample>();
  /** The samples that are in `#counts`. */
  readonly #counted = new Set<StoredSample>();
  /** By token. Allocated with the first shared sample. */
  #counts: ByLabel<Uint16Array> | null = null;
  #totals: ByLabel<number> = { spam: 0, ham: 0 };
  /** The samples that count only for their teacher. */
  #personal: ByLabel<Map<string, readonly StoredSample[]>> = { spam: new Map(), ham: new Map() };

  /** Applies a page of changes. They take effect with the last page, so that no message is judged by half a model. */
  apply({ isRestart, added, removedSerials, isMore }: ModelChanges): void {
    if (isRestart) this.#samples.clear();
    for (const serial of removedSerials) this.#samples.delete(serial);
    // The copy keeps a sample from holding the buffer of its whole page.
    for (const sample of added) this.#samples.set(sample.serial, { ...sample, tokens: new Uint8Array(sample.tokens) });
    if (!isMore) this.#recount();
  }

  /**
   * @param mailboxId the only recipient, whose own samples then count in full
   * @returns null, without reading the message, if there are too few samples
   */
  classify(message: Uint8Array, mailboxId: string | null): Classification | null {
    const own = (label: Label) => (mailboxId === null ? [] : (this.#personal[label].get(mailboxId) ?? []));
    const totals = { spam: this.#totals.spam + own('spam').length, ham: this.#totals.ham + own('ham').length };
    if (this.#counts === null || totals.spam < samplesMin || totals.ham < samplesMin) return null;
    const tokens = tokensOf(message);
    const spam = countsOf(tokens, this.#counts.spam, own('spam'));
    return classify({ totals, spam, ham: countsOf(tokens, this.#counts.ham, own('ham')) });
  }

  #recount(): void {
    const shared = new Set<StoredSample>();
    for (const label of labels) {
      const ofLabel = [...this.#samples.values()].filter((sample) => sample.label === label);
      const byTeacher = Map.groupBy(ofLabel, ({ teacher }) => teacher);
      const allowed = sharedCounts(new Map([...byTeacher].map(([teacher, { length }]) => [teacher, length])));
      for (const [teacher, samples] of byTeacher) {
        for (const sample of samples.splice(-allowed.get(teacher)!)) shared.add(sample);
      }
      this.#personal[label] = byTeacher;
    }
    for (const sample of this.#counted) if (!shared.has(sample)) this.#count(sample, -1);
    for (const sample of shared) if (!this.#counted.has(sample)) this.#count(sample, 1);
    if (shared.size === 0) this.#counts = null;
  }

  #count(sample: StoredSample, by: 1 | -1): void {
    const { label, tokens } = sample;
    this.#counts ??= { spam: new Uint16Array(tokenSpace), ham: new Uint16Array(tokenSpace) };
    const counts = this.#counts[label];
    for (let i = tokenCount(tokens) - 1; i >= 0; i--) counts[tokenAt(tokens, i)]! += by;
    this.#totals[label] += by;
    if (by === 1) this.#counted.add(sample);
    else this.#counted.delete(sample);
  }
}

/** Personal samples have no table of counts. Their tokens are sorted like those of the message, so one pass finds the common ones. */
function countsOf(tokens: Uint32Array, shared: Uint16Array, personal: readonly StoredSample[]): Uint16Array {
  const counts = Uint16Array.from(tokens, (token) => shared[token]!);
  for (const sample of personal) {
    const length = tokenCount(sample.tokens);
    for (let i = 0, j = 0; i < tokens.length && j < length; ) {
      const difference = tokens[i]! - tokenAt(sample.tokens, j);
      if (difference === 0) counts[i]!++;
      if (difference <= 0) i++;
      if (difference >= 0) j++;
    }
  }
  return counts;
}
