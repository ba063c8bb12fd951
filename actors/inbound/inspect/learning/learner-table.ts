/** The spam filters that learn from users. */
import type { LearnerRow } from './learner.ts';

export const learnerTable: readonly LearnerRow[] = [
  {
    name: 'bayes',
    isOn: (setting) => setting('spam.bayes') === 'true',
    load: async (context) => (await import('../bayes/learner.ts')).bayesLearner(context),
  },
  {
    name: 'rspamd',
    isOn: (setting) => setting('rspamd.controllerUrl') !== '',
    load: async (context) => (await import('../rspamd/rspamd-learner.ts')).rspamdLearner(context),
  },
  {
    name: 'spamd',
    isOn: (setting) => setting('spamd.learn') === 'true' && setting('spamd.address') !== '',
    load: async (context) => (await import('../spamd/spamd-client.ts')).spamdLearner(context),
  },
];
