/** The SES API on the real engine and actors, with the client of the AWS SDK on loopback. */
import assert from 'node:assert/strict';
import { SESv2Client, type SESv2ClientConfig } from '@aws-sdk/client-sesv2';
import { type ApiWorld, apiWorld } from '../v1/api-world.ts';

export interface SesKeys {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly smtpPassword: string;
}

export interface SesWorld extends ApiWorld {
  /** The keys and a client of ann@example.org. */
  readonly keys: SesKeys;
  readonly client: SESv2Client;
  keysOf(address: string): Promise<SesKeys>;
  /** The client makes one attempt unless `config` allows more. */
  clientOf(keys: SesKeys, config?: SESv2ClientConfig): SESv2Client;
}

export function sesClient(port: number, keys: SesKeys, config: SESv2ClientConfig = {}): SESv2Client {
  const { accessKeyId, secretAccessKey } = keys;
  return new SESv2Client({
    endpoint: `http://127.0.0.1:${port}`,
    region: 'eu-central-1',
    credentials: { accessKeyId, secretAccessKey },
    // In another mode the SDK would look for the region of the machine.
    defaultsMode: 'standard',
    ...config,
  });
}

export async function sesWorld(bounds: Parameters<typeof apiWorld>[0] = {}): Promise<SesWorld> {
  const world = await apiWorld({ ...bounds, hasSes: true });
  const clients: SESv2Client[] = [];
  const keysOf = (address: string): Promise<SesKeys> =>
    world.admin.json(['token', 'create', address, '--scope', 'ses']);
  const clientOf: SesWorld['clientOf'] = (keys, config) => {
    const client = sesClient(world.port, keys, { maxAttempts: 1, ...config });
    clients.push(client);
    return client;
  };
  const keys = await keysOf('ann@example.org');
  return {
    ...world,
    keys,
    client: clientOf(keys),
    keysOf,
    clientOf,
    async stop() {
      for (const client of clients) client.destroy();
      await world.stop();
      assert.deepEqual(world.bugs, []);
    },
  };
}
