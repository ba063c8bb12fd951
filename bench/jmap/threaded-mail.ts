/** Generates a mailbox of conversations that overlap in time. Threads have 1 to 8 messages of about 3 KB. */
import { benchAddress } from '../load/recipients.ts';
import { textPool } from '../load/realistic-mail.ts';

const threadSizes = [1, 5, 1, 2, 8, 1, 3, 1, 2, 6];
const openThreads = 20;
const firstMs = Date.UTC(2020, 0, 1);
const everyMs = 600_000;

/** Yields the messages in the order of their arrival. The structure is the same in every run. */
export function* threadedMail(count: number): Generator<{ readonly receivedAt: Date; readonly text: string }> {
  const lines = textPool(1024 * 1024, 1_500).split('\r\n');
  let threads = 0;
  const newThread = () => ({ number: threads++, ids: [] as string[] });
  const open = Array.from({ length: openThreads }, newThread);
  for (let at = 0; at < count; at++) {
    const { number, ids } = open[at % openThreads]!;
    const [id, receivedAt] = [`<${at}@threads.example>`, new Date(firstMs + at * everyMs)];
    const firstLine = (at * 37) % (lines.length - 50);
    const header = [
      `Message-ID: ${id}`,
      `Date: ${receivedAt.toUTCString().replace('GMT', '+0000')}`,
      `From: "Sender ${at % 500}" <s${at % 500}@threads.example>`,
      `To: ${benchAddress(0)}`,
      `Subject: ${ids.length === 0 ? '' : 'Re: '}Topic ${number}`,
      ...(ids.length === 0 ? [] : [`In-Reply-To: ${ids.at(-1)}`, `References: ${ids.join('\r\n ')}`]),
      'Content-Type: text/plain; charset=UTF-8',
    ];
    yield { receivedAt, text: [...header, '', ...lines.slice(firstLine, firstLine + 45), ''].join('\r\n') };
    if (ids.push(id) === threadSizes[number % threadSizes.length]) open[at % openThreads] = newThread();
  }
}
