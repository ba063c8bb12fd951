/** The reference of error codes. */
import type { Repository } from '../../tidy/repository.ts';
import { type ErrorSite, errorSites } from './error-sites.ts';
import { code, page, table } from './page.ts';

const introduction = `Every error has a stable code. Scripts should match on the code, because messages may be reworded. The command line prints
\`ringpost: MESSAGE Fix: REMEDY [code]\` on standard error. With \`--json\` it prints an object \`error\` with the fields \`code\`,
\`transient\`, \`text\` and, if there is a remedy, \`fix\`. The [HTTP API](../applications/http-api.md) returns the code in the field \`code\`.

After a transient error the same request may succeed later; SMTP answers with 4xx and HTTP with 503. After any other error,
something must change first. Codes marked "mesh" give the reason why a connection or a request between nodes was rejected, and appear
in the log and in \`ringpost cluster status\`.

A code has one row for each of its messages. Words in angle brackets stand for values. Programs on the actor runtime have
[a list of their own](runtime-errors.md).`;

export function errorsPage(repository: Repository): string {
  return page('Errors', [introduction, errorTable(errorSites(repository))]);
}

export function errorTable(sites: readonly ErrorSite[]): string {
  const rows = new Map(sites.map(rowOf).map((row) => [row.join('\0'), row]));
  const sorted = [...rows].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, row]) => row);
  return table(['code', 'transient', 'message', 'fix'], sorted);
}

/** Describes the codes whose message is put together entirely at run time. */
const descriptions: Readonly<Record<string, string>> = {
  badArguments: 'Names the invalid argument of an admin request.',
  badCertificate: 'Says why the TLS certificate or key cannot be used.',
  badClusterRecord: 'Says why a change to the cluster map is invalid.',
  badConfigValue: 'Names the configuration key, its value and what is allowed.',
  badFile: 'Names the file and says why it cannot be used.',
  badMove: 'Says why the replica cannot be moved.',
  badPasswordHash: 'Says why the password hash cannot be used.',
  badQuery: 'Names the invalid part of the search query, or the limit that it exceeds.',
  badRequest: 'Names the invalid part of the request.',
  badToken: 'Says what is wrong with the join token.',
  workerLost: 'Says why a worker thread ended while it was starting.',
  wrongUsage: 'Names the wrong or missing argument of the command.',
};

function rowOf(site: ErrorSite): string[] {
  const hasWords = (text: string): boolean => /[a-z]/i.test(text.replaceAll(/<\w+>/g, ''));
  const problem = hasWords(site.problem) ? site.problem : `(${descriptions[site.code] ?? 'Depends on the cause.'})`;
  const fix = site.fix === '' || hasWords(site.fix) ? site.fix : '(Depends on the cause.)';
  const transient = site.transient === null ? 'mesh' : site.transient ? 'yes' : 'no';
  return [code(site.code), transient, problem, fix];
}
