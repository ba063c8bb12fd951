/** The states of the types in this folder. The HTTP thread loads this file for push, so it imports no code. */
import type { EmailState } from '../../../user-data/mailbox/protocol.ts';

export type OwnState = NonNullable<EmailState['own']>;

export const sendingStates = ({ records, filters, usedBytes, quotaBytes }: OwnState) => ({
  Identity: records.identity,
  EmailSubmission: records.submission,
  Quota: quotaBytes === 0 ? '0-0' : `${quotaBytes}-${usedBytes}`,
  VacationResponse: filters.vacation,
  SieveScript: filters.scripts,
});
