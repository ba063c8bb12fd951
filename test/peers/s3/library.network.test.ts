/** The backup of a library node to a real S3 server. */
// Tier: long
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { startMinio } from '../../../drill/harness/minio.ts';
import { assertTotal, newPath, screen, start, startTransfers, stopAll } from '../../process/library/backup-world.ts';
import { atEnd, tempDir } from '../../support/process-place.ts';

void test('an encrypted backup to MinIO during transfers restores the total', async (t) => {
  const [data, restored, key, credentials] = [newPath(t), newPath(t), newPath(t), newPath(t)];
  const minio = await startMinio(tempDir(t));
  atEnd(t, () => minio.kill());
  const { endpoint, region, accessKey, secretKey } = minio.options;
  const keys = `[default]\naws_access_key_id = ${accessKey}\naws_secret_access_key = ${secretKey}\n`;
  writeFileSync(credentials, keys, { mode: 0o600 });
  const access = `--s3-endpoint ${endpoint} --s3-region ${region} --s3-credentials-file ${credentials}`;
  const target = `s3://${minio.bucket}/app ${access} --key-file ${key}`;
  await screen(`backup keygen ${key}`);
  const node = await start(t, data);
  await startTransfers(node);
  assert.match(await screen(`backup create --data ${data} --to ${target}`), /, [1-9]\d* pending notices/);
  await stopAll(node);
  await screen(`restore --from ${target} --data ${restored}`);
  await assertTotal(await start(t, restored));
});
