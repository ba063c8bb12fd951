/** The entry file of the thread that encrypts objects and talks to the object store. */
import { systemClock } from '../../../runtime/base/clock.ts';
import { s3Transfers } from '../../../runtime/objects/tier/s3-transfers.ts';
import type { TransferCall } from '../../../runtime/objects/tier/threaded-transfers.ts';
import { serveCalls } from '../../../runtime/threads/call-thread.ts';
import { bodyOutline } from '../../mail/mime/outline.ts';

serveCalls(({ options, method, args }: TransferCall) => {
  const transfers = s3Transfers(options, systemClock, bodyOutline);
  return (transfers[method] as (...args: readonly unknown[]) => Promise<unknown>)(...args);
});
