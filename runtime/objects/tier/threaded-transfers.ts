/** `Transfers` that run in a thread of their own, so that encryption, hashing and TLS never delay a commit. */
import { CallThread } from '../../threads/call-thread.ts';
import { transferable } from '../../threads/sendable.ts';
import type { S3Options } from '../s3/options.ts';
import type { Transfers } from './transfers.ts';

export interface TransferCall {
  readonly options: S3Options;
  readonly method: keyof Transfers;
  readonly args: readonly unknown[];
}

/**
 * @param entry a file that serves each `TransferCall`
 * @param options returns the current endpoint and credentials; it is called for each request
 */
export function threadedTransfers(entry: URL, options: () => Promise<S3Options>): Transfers & { stop(): void } {
  const thread = new CallThread<TransferCall>('objects', entry);
  const call = async <T>(method: keyof Transfers, args: unknown[], moved: ArrayBuffer[] = []): Promise<T> =>
    (await thread.call({ options: await options(), method, args }, moved)) as T;
  return {
    upload(url, object, body) {
      const bytes = transferable(body);
      return call('upload', [url, object, bytes], [bytes.buffer]);
    },
    read: (...args) => call('read', args),
    download: (...args) => call('download', args),
    list: (...args) => call('list', args),
    delete: (...args) => call('delete', args),
    stop: () => thread.stop(),
  };
}
