/** Makes this process defer large uploads, as a node with little memory does. */
import type { TestContext } from 'node:test';
import { setEnvironmentData } from 'node:worker_threads';
import { guardUploads, UploadGuard } from '../../runtime/threads/memory-pressure.ts';

/** Applies the limit until the test ends, and returns a competing upload of 20 MiB. */
export function smallNodeWithUpload(t: TestContext, limitMib = 1): UploadGuard {
  guardUploads(limitMib * 2 ** 20);
  const upload = new UploadGuard();
  upload.take(20 * 2 ** 20);
  t.after(() => {
    upload.giveBack();
    setEnvironmentData('ringpost.uploads', undefined);
  });
  return upload;
}
