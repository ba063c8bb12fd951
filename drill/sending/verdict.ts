/** Compares what the receiver has accepted with the recipients that the API has accepted. */
import type { ReceivedEvent } from './receiver.ts';
import type { FinalOutcome, SentRecipient } from './traffic.ts';

export interface SendingVerdict {
  readonly events: number;
  /** Requests that repeated an accepted event, with the same id and body. */
  readonly repeated: number;
  readonly missing: number;
  readonly faults: readonly string[];
}

interface Outcome {
  readonly mailId: string;
  readonly address: string | undefined;
  readonly type: string;
}

interface SesEvent {
  readonly mail: { readonly messageId: string };
  readonly delivery?: { readonly recipients: readonly string[] };
  readonly bounce?: {
    readonly bounceSubType: string;
    readonly bouncedRecipients: readonly { readonly emailAddress: string }[];
  };
}

/** The path of each webhook, and how to read its events. */
const readers: Readonly<Record<string, (body: string) => Outcome>> = {
  '/ringpost'(body) {
    const { type, recipient, message } = JSON.parse(body) as {
      type: string;
      recipient: string;
      message: { id: string };
    };
    return { mailId: message.id, address: recipient, type };
  },
  '/ses'(body) {
    const { mail, delivery, bounce } = JSON.parse(body) as SesEvent;
    const mailId = mail.messageId;
    if (bounce === undefined)
      return { mailId, address: delivery?.recipients[0], type: delivery ? 'delivered' : 'other' };
    const type = /Suppress/.test(bounce.bounceSubType) ? 'suppressed' : 'bounced';
    return { mailId, address: bounce.bouncedRecipients[0]?.emailAddress, type };
  },
};

const finalTypes: readonly string[] = ['delivered', 'bounced', 'suppressed'] satisfies FinalOutcome[];

export function judgeEvents(recipients: readonly SentRecipient[], received: readonly ReceivedEvent[]): SendingVerdict {
  const faults: string[] = [];
  let [events, repeated, missing] = [0, 0, 0];
  for (const [path, read] of Object.entries(readers)) {
    const byId = Map.groupBy(
      received.filter((each) => each.path === path),
      ({ id }) => id,
    );
    for (const [id, copies] of byId) {
      events++;
      repeated += copies.length - 1;
      if (copies.some(({ body }) => body !== copies[0]!.body))
        faults.push(`${path}: the id ${id} came with different bodies`);
    }
    const finals = [...byId.values()]
      .map(([first]) => read(first!.body))
      .filter(({ type }) => finalTypes.includes(type));
    const byRecipient = Map.groupBy(finals, ({ mailId, address }) => `${mailId} ${address}`);
    for (const { mailId, address, outcome } of recipients) {
      const types = (byRecipient.get(`${mailId} ${address}`) ?? []).map(({ type }) => type).join(', ');
      if (types === '') missing++;
      if (types !== outcome)
        faults.push(`${path}: ${address} of ${mailId} has ${types || 'no final event'}, expected ${outcome}`);
    }
  }
  return { events, repeated, missing, faults };
}
