/** A real S3 server on loopback, for the tests and the drill of backups. It is `$MINIO`, or `minio` on the PATH. */
import { hash } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { signedHeaders } from '../../runtime/objects/s3/signature.ts';
import { httpTransport } from '../../runtime/objects/s3/transport.ts';
import { Child } from './child.ts';
import { steadyPort } from './process-ports.ts';

export interface Minio {
  /** An empty bucket. */
  readonly bucket: string;
  readonly options: {
    readonly endpoint: string;
    readonly region: string;
    readonly accessKey: string;
    readonly secretKey: string;
  };
  /** Kills the server. `start` brings it back with the same data and port. */
  kill(): Promise<void>;
  start(): Promise<void>;
}

const install = 'micromamba create -y -p DIR -c conda-forge minio-server, and set MINIO=DIR/bin/minio';

/** Its data and its log go into `directory`. */
export async function startMinio(directory: string): Promise<Minio> {
  mkdirSync(directory, { recursive: true });
  const address = `127.0.0.1:${await steadyPort()}`;
  const bucket = 'backups';
  const options = { endpoint: `http://${address}`, region: 'test-1', accessKey: 'ringpost', secretKey: 'not/a+secret' };
  const environment = [
    `MINIO_ROOT_USER=${options.accessKey}`,
    `MINIO_ROOT_PASSWORD=${options.secretKey}`,
    `MINIO_SITE_REGION=${options.region}`,
    // Enables virtual-host style.
    'MINIO_DOMAIN=localhost',
    'MINIO_UPDATE=off',
    'MINIO_BROWSER=off',
  ];
  const server = ['server', join(directory, 'data'), '--address', address, '--certs-dir', join(directory, 'certs')];

  /** Fails until the server is ready. */
  async function createBucket(): Promise<boolean> {
    const request = {
      method: 'PUT',
      path: `/${bucket}`,
      query: '',
      headers: { host: address },
      payloadHash: hash('sha256', ''),
    };
    const headers = signedHeaders(request, { ...options, sessionToken: '' }, Date.now());
    const sent = httpTransport({
      ...request,
      headers,
      origin: options.endpoint,
      body: new Uint8Array(),
      idleTimeoutMs: 10_000,
    });
    const response = await sent.catch(() => null);
    return response?.status === 200 || response?.status === 409;
  }

  let child: Child | undefined;
  const kill = async (): Promise<void> => await child?.kill();
  async function start(): Promise<void> {
    child = new Child(
      'env',
      [...environment, process.env['MINIO'] ?? 'minio', ...server],
      join(directory, 'minio.log'),
    );
    await child
      .ready(`MinIO starts (to install it, run ${install})`, createBucket, 60_000)
      .catch(async (error: unknown) => {
        await kill();
        throw error;
      });
  }
  await start();
  return { bucket, options, kill, start };
}
