/** Records the JSON output of the webhook commands. */
import { WebhookReceiver } from '../../../drill/sending/receiver.ts';
import type { JsonRecorder } from './json-output.ts';

export async function recordWebhooks(cli: JsonRecorder, httpPort: number): Promise<void> {
  const receiver = await WebhookReceiver.start();
  try {
    const { id, secret } = await cli.run<{ id: string; secret: string }>(`webhook add ${receiver.url('/a')}`);
    receiver.trust('/a', secret);
    await cli.run(`webhook test ${id}`);
    receiver.statusOf = () => 500;
    const { token } = await cli.run<{ token: string }>('token create ann@example.org --scope api');
    await fetch(`http://127.0.0.1:${httpPort}/v1/messages`, {
      method: 'POST',
      headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
      body: JSON.stringify({ from: 'ann@example.org', to: 'ann@example.org', subject: 'hello', text: 'Hello' }),
    });
    await cli.waitFor<unknown[]>(`webhook failures ${id}`, (failures) => failures.length > 0);
    await cli.run('webhook list');
    for (const verb of ['failures', 'show', 'rotate', 'retry']) await cli.run(`webhook ${verb} ${id}`);
    await cli.run(`webhook replay ${id} --since 1h`);
    await cli.run(`webhook set ${id} --disable`);
    await cli.run(`webhook remove ${id}`);
  } finally {
    await receiver.close();
  }
}
