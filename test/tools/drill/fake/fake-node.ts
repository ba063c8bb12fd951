/**
 * A stand-in for a lone node that can be told to be wrong: it shows that the drill sees it.
 *
 * Faults: `early` and `doubles` (`fake-program.ts`), and `lies`: it takes every fifth mail for nothing, however often it comes.
 * One kill is enough to see each.
 */
import { answerWords, faults, positionals, serve, values } from './fake-program.ts';
import { type FakeMail, FakeStore } from './fake-store.ts';

const liesEvery = 5;
const store = new FakeStore(values.data ?? '', { keepsResends: faults.has('doubles') });

function keep(mail: FakeMail): void {
  // The drill's own number, with which its Message-IDs begin.
  const number = Number.parseInt(mail.messageId.slice(1), 10);
  if (!faults.has('lies') || number % liesEvery !== 0) store.keep(mail);
}

const [noun, first = ''] = positionals;
if (noun === 'quickstart') store.addAddress(first, first);
if (noun === 'quickstart' || noun === 'start') serve({ boxOf: (address) => store.boxOf(address), keep });
else answerWords(store);
