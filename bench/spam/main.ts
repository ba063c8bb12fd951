/**
 * Measures the accuracy of the Bayesian classifier: `node bench/spam/main.ts CORPUS`.
 *
 * CORPUS has one message per file, in subdirectories with "spam" or "ham" in their names. Every fifth message, in the order of
 * the paths, is held out. Choose features and constants by the cross-validation lines, which never see those messages.
 */
import { BayesModel } from '../../actors/inbound/inspect/bayes/model.ts';
import { packTokens } from '../../actors/inbound/inspect/bayes/samples.ts';
import { tokensOf } from '../../actors/inbound/inspect/bayes/tokens.ts';
import type { Label } from '../../actors/inbound/spam-lessons/protocol.ts';
import { operator, samplesPerLabelMax, type StoredSample } from '../../actors/inbound/spam-model/protocol.ts';
import { readCorpusFiles } from '../load/corpus-files.ts';

interface Message extends StoredSample {
  readonly bytes: Uint8Array;
  readonly digest: string;
}

type Selection = (spam: readonly Message[], ham: readonly Message[]) => readonly Message[];

const folds = 5;

function readCorpus(root: string): Message[] {
  return readCorpusFiles(root).map(({ path, bytes }, serial) => {
    const label = /^[^/]*spam/.test(path) ? 'spam' : 'ham';
    return { serial, label, teacher: operator, bytes, ...packTokens(tokensOf(bytes)) };
  });
}

/** As in the model's actor, equal messages count once and each label is bounded. The order of the digests is a fixed shuffle. */
function trained(messages: readonly Message[], select: Selection): BayesModel {
  const distinct = [...new Map(messages.map((each) => [each.digest, each])).values()];
  distinct.sort((a, b) => (a.digest < b.digest ? -1 : 1));
  const of = (label: Label) => distinct.filter((each) => each.label === label).slice(-samplesPerLabelMax);
  const model = new BayesModel();
  const position = { serial: 0, removals: 0 };
  model.apply({ isRestart: true, added: select(of('spam'), of('ham')), removedSerials: [], position, isMore: false });
  return model;
}

const flaggedBy = (model: BayesModel, messages: readonly Message[]): Message[] =>
  messages.filter(({ bytes }) => model.classify(bytes, null)?.result === 'spam');

function report(title: string, tested: readonly Message[], flagged: readonly Message[]): void {
  const rate = (label: Label): string => {
    const [some, all] = [flagged, tested].map((list) => list.filter((each) => each.label === label).length);
    return `${some}/${all} (${((100 * some!) / all!).toFixed(2)} %)`;
  };
  console.log(`${title}: caught ${rate('spam')}, false positives ${rate('ham')}`);
}

const everything: Selection = (spam, ham) => [...spam, ...ham];
const selections: Readonly<Record<string, Selection>> = {
  'all samples': everything,
  '200 spam, 200 ham': (spam, ham) => [...spam.slice(0, 200), ...ham.slice(0, 200)],
  'all spam, 200 ham': (spam, ham) => [...spam, ...ham.slice(0, 200)],
  'one user teaches 1,000 ham as spam': (spam, ham) => [
    ...spam,
    ...ham.map((each, i) => (i < 1_000 ? ({ ...each, label: 'spam', teacher: 'user' } as const) : each)),
  ],
};

const [root] = process.argv.slice(2);
const corpus = root === undefined ? [] : readCorpus(root);
if (corpus.length === 0) {
  console.error('Usage: node bench/spam/main.ts CORPUS, a directory with subdirectories such as spam-1 and easy-ham-1');
  process.exit(2);
}
const inFold = (messages: readonly Message[], fold: number) => messages.filter((_, i) => i % folds === fold);
const outOfFold = (messages: readonly Message[], fold: number) => messages.filter((_, i) => i % folds !== fold);
const [training, heldOut] = [outOfFold(corpus, folds - 1), inFold(corpus, folds - 1)];
for (const [name, select] of Object.entries(selections)) {
  const flagged = Array.from({ length: folds }, (_, fold) =>
    flaggedBy(trained(outOfFold(training, fold), select), inFold(training, fold)),
  );
  report(`cross-validation, ${name}`, training, flagged.flat());
}
const model = trained(training, everything);
const startMs = performance.now();
report('held out', heldOut, flaggedBy(model, heldOut));
console.log(`${((performance.now() - startMs) / heldOut.length).toFixed(2)} ms per message`);
