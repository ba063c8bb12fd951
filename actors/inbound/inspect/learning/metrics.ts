/** Metrics of learning from users. */
import { type MetricTable, successorOf } from '../../../../runtime/observe/metric-table.ts';

export const learningMetrics = {
  counters: {
    ringpost_spam_lessons_total: {
      help: 'Messages passed to a spam filter for learning, as the filter and spam, ham or failed, such as "bayes spam".',
      label: 'result',
    },
  },
  histograms: {},
  gauges: {},
  derived: {
    ringpost_spam_training_total: successorOf('ringpost_spam_lessons_total', {
      help: 'Messages passed to a spam filter for learning, by result: spam, ham or failed.',
      type: 'counter',
      labels: ['filter', 'result'],
    }),
  },
} as const satisfies MetricTable;
