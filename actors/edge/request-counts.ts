/** Derives the series of the error rate from the counters of the protocol servers. */
import type { LabelledNumbers, MetricValues } from '../../runtime/observe/metric-table.ts';

/**
 * Rejections that this server caused: the status class "mail system" (RFC 3463 §3.4), overload, a login that could not be
 * checked, and server errors of HTTP. 4.3.2 is left out, because a node that is drained or stopping sends it on purpose.
 */
const ownFailure = /^(smtp 4\d\d 4\.3\.(?!2$)|smtp 451 4\.4\.5$|smtp 454 |http 5)/;

const total = (numbers: LabelledNumbers, isCounted: (label: string) => boolean = () => true): number =>
  numbers.reduce((sum, [label, value]) => (isCounted(label) ? sum + value : sum), 0);

/** The older counter names the protocol only for HTTP. */
export function rejections(values: MetricValues): LabelledNumbers {
  return values('ringpost_mails_refused_total').map(([reason, count]) => [
    reason.startsWith('http ') ? reason : `smtp ${reason}`,
    count,
  ]);
}

export function requests(values: MetricValues): LabelledNumbers {
  const answered = [
    ...values('ringpost_mails_accepted_total'),
    ...values('ringpost_mails_returned_total'),
    ...rejections(values),
  ];
  return [...byProtocol(answered), ['imap', total(values('ringpost_imap_commands_total'))]];
}

export function requestErrors(values: MetricValues): LabelledNumbers {
  return [
    ...byProtocol(rejections(values).filter(([label]) => ownFailure.test(label))),
    ['imap', total(values('ringpost_imap_command_errors_total'))],
  ];
}

function byProtocol(numbers: LabelledNumbers): LabelledNumbers {
  return ['smtp', 'http'].map((protocol) => [protocol, total(numbers, (label) => label.startsWith(protocol))]);
}
