/** The SMTP sink and the webhook receiver of a campaign. Both run in the process of the benchmark, on loopback. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Sink } from '../../drill/sink/sink.ts';
import { systemClock } from '../../runtime/base/clock.ts';
import { numberOf } from './audience.ts';
import type { Tally } from './tally.ts';

export interface Receivers {
  readonly sinkPort: number;
  readonly webhookUrl: string;
  /** Gets everything for numbered recipients. */
  tally: Tally | undefined;
  /** When the message for each other recipient arrived, on the monotonic clock. */
  readonly arrivalsMs: ReadonlyMap<string, number>;
  close(): Promise<void>;
}

export async function startReceivers(): Promise<Receivers> {
  const arrivalsMs = new Map<string, number>();
  const sink = await Sink.start({
    onMail(mail) {
      const [address = ''] = mail.to;
      if (Number.isNaN(numberOf(address))) arrivalsMs.set(address, systemClock.monotonicMs());
      else receivers.tally?.addMail(mail);
    },
  });
  const http = createServer((request, response) => {
    let body = '';
    request.setEncoding('utf8').on('data', (part: string) => (body += part));
    request.once('end', () => {
      const { type, recipient } = JSON.parse(body) as { type: string; recipient: string };
      if (!Number.isNaN(numberOf(recipient))) receivers.tally?.addEvent(type, recipient);
      response.writeHead(204).end();
    });
  });
  await once(http.listen(0, '127.0.0.1'), 'listening');
  const receivers: Receivers = {
    sinkPort: sink.port,
    webhookUrl: `http://127.0.0.1:${(http.address() as AddressInfo).port}/events`,
    tally: undefined,
    arrivalsMs,
    async close() {
      http.close().closeAllConnections();
      await sink.close();
    },
  };
  return receivers;
}
