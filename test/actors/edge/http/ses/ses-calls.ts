/** Requests and assertions that the tests of sending share. */
import assert from 'node:assert/strict';
import { type SendEmailCommandInput, type SESv2ServiceException } from '@aws-sdk/client-sesv2';
import { deliveryDomains } from '../../../../../actors/delivery/delivery-domain/protocol.ts';
import { eventLogOf, type MessageRecord } from '../../../../../actors/tracking/event-log/protocol.ts';
import { until } from '../../../../../drill/harness/wait.ts';
import type { SesWorld } from './ses-world.ts';

export const [ann, bob] = ['ann@example.org', 'bob@example.org'];
export const waitMsMax = 20_000;
const options = { principal: { kind: 'operator', id: 'test' } } as const;

export const simple = (subject: string, ...ToAddresses: string[]): SendEmailCommandInput => ({
  FromEmailAddress: ann,
  Destination: { ToAddresses },
  Content: { Simple: { Subject: { Data: subject }, Body: { Text: { Data: 'Hello' } } } },
});

export const raw = (...header: string[]): SendEmailCommandInput => ({
  Content: { Raw: { Data: Buffer.from(`${header.join('\n')}\n\nHello\n`) } },
});

export async function assertException(call: Promise<unknown>, name: string, status: number, text = /Fix: /) {
  await assert.rejects(call, (error: SESv2ServiceException) => {
    assert.deepEqual([error.name, error.$metadata.httpStatusCode], [name, status], error.message);
    assert.match(error.message, text);
    return true;
  });
}

/** Returns the source of bob's only message with this subject. */
export async function receivedByBob(world: SesWorld, subject: string): Promise<string> {
  await until(`bob has "${subject}"`, async () => (await world.subjects(bob)).includes(subject), waitMsMax);
  const subjects = await world.subjects(bob);
  assert.equal(subjects.indexOf(subject), subjects.lastIndexOf(subject));
  return (await world.admin.cli(['mailbox', 'show', bob, String(subjects.indexOf(subject) + 1), '--raw'])).text;
}

export async function queued(world: SesWorld, domain: string) {
  const query = { kind: 'items', after: null, limit: 100 } as const;
  return (await world.admin.context.core.query(deliveryDomains.ref(domain), query, options)).items;
}

export async function recordOf(world: SesWorld, mailId = ''): Promise<MessageRecord> {
  const read = () => world.admin.context.core.query(eventLogOf(mailId), { kind: 'message', mailId }, options);
  await until('the event log has the message', async () => (await read()) !== null, waitMsMax);
  return (await read())!;
}

export interface PlainRequest {
  readonly method: string;
  readonly path: string;
  readonly query?: Record<string, string>;
  readonly body?: string;
}

/** Signs with the signer of the SDK. `sent` replaces parts of the request after signing. */
export async function signedFetch(
  world: SesWorld,
  request: PlainRequest,
  { sent = {}, ...signing }: { sent?: Partial<PlainRequest>; signingDate?: Date; signingService?: string } = {},
) {
  const { port } = world;
  const place = { protocol: 'http:', hostname: '127.0.0.1', port, headers: { host: `127.0.0.1:${port}` } };
  const { headers } = await (await world.client.config.signer()).sign({ ...place, ...request }, signing);
  const { method, path, query = {}, body } = { ...request, ...sent };
  const url = `http://127.0.0.1:${port}${path}?${new URLSearchParams(query).toString()}`;
  const response = await fetch(url, { method, headers, body: body ?? null });
  return { status: response.status, type: response.headers.get('x-amzn-errortype'), text: await response.text() };
}
