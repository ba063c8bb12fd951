/** Creates certificates in a worker thread, because loading the library would block a serving node for 150 to 300 ms. */
import { askThread } from '../../runtime/threads/one-job.ts';
import type { CaPem, IssueOptions } from './certificate-making.ts';

export type CertificateOrder =
  | { readonly make: 'ca'; readonly clusterId: string; readonly nowMs: number }
  | ({ readonly make: 'node' } & IssueOptions);

/** As `newCa`. */
export async function newCaBeside(clusterId: string, nowMs: number): Promise<CaPem> {
  return (await madeBeside({ make: 'ca', clusterId, nowMs })) as CaPem;
}

/** As `issueNodeCertificate`. @throws {OperationError} `badNodeKey` */
export async function issueBeside(options: IssueOptions): Promise<string> {
  return (await madeBeside({ make: 'node', ...options })) as string;
}

const madeBeside = (order: CertificateOrder): Promise<unknown> =>
  askThread(new URL('./certificate-worker.ts', import.meta.url), order);
