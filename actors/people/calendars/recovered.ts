/** The counts and the report of an undelete or a restore of calendars and contacts. */
import { formatCount, formatPlural, safeText } from '../../../runtime/cli/units.ts';

export interface Recovered {
  restored: number;
  /** The part of `restored` that has an organiser. */
  meetings: number;
  /** The part of `meetings` whose guests are invited again. */
  reinvited: number;
  /** The part of `meetings` that a room declines. */
  withoutRoom: number;
  /** The part of `restored` in which an address was replaced. */
  readdressed: number;
  alreadyPresent: number;
  /** The path names of the calendars and address books that were created. */
  readonly created: string[];
  readonly failures: Failure[];
}

export const noneRecovered = (): Recovered => ({
  restored: 0,
  meetings: 0,
  reinvited: 0,
  withoutRoom: 0,
  readdressed: 0,
  alreadyPresent: 0,
  created: [],
  failures: [],
});

export function addRecovered(total: Recovered, part: Recovered): void {
  total.restored += part.restored;
  total.meetings += part.meetings;
  // An older node does not count them.
  total.reinvited += part.reinvited ?? 0;
  total.withoutRoom += part.withoutRoom ?? 0;
  total.readdressed += part.readdressed ?? 0;
  total.alreadyPresent += part.alreadyPresent;
  total.created.push(...part.created.filter((name) => !total.created.includes(name)));
  total.failures.push(...part.failures);
}

export function describeRecovered(recovered: Recovered, isDryRun: boolean): string {
  const { restored, reinvited, withoutRoom, readdressed, alreadyPresent, created } = recovered;
  const sentences = [`${isDryRun ? 'Would restore' : 'Restored'} ${formatPlural(restored, 'item')}.`];
  if (alreadyPresent > 0) sentences.push(`Already present: ${formatCount(alreadyPresent)}.`);
  if (created.length > 0)
    sentences.push(`${isDryRun ? 'Would create' : 'Created'}, without shares: ${created.join(', ')}.`);
  if (reinvited > 0)
    sentences.push(
      `The guests of ${formatPlural(reinvited, 'cancelled meeting')} ${isDryRun ? 'would be' : 'are'} invited again.`,
    );
  if (withoutRoom > 0)
    sentences.push(`A room declines ${formatPlural(withoutRoom, 'meeting')}, so the organiser must choose another.`);
  if (readdressed > 0)
    sentences.push(
      `In ${formatPlural(readdressed, 'meeting')}, an address that was renamed or removed since then is replaced.`,
    );
  return safeText(sentences.join(' '));
}

export interface Failure {
  /** The message or other item, described for the operator. */
  readonly what: string;
  readonly code: string;
  readonly problem: string;
}
