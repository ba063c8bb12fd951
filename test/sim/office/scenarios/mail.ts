/**
 * Messages to people, an alias, a group and other servers.
 *
 * Each reader has an accepted message exactly once, a refused one never, and no message that was meant for others. Another server gets
 * an accepted message unless it refuses the recipient, and then the sender gets one bounce. A restore or an outage of over a day can repeat it.
 */
import assert from 'node:assert/strict';
import { dayMs } from '../../../../runtime/base/durations.ts';
import type { Office } from '../office.ts';
import type { Operation, Scenario } from '../scenario.ts';

const people = ['ann', 'bob', 'cy'].map((name) => `${name}@example.org`) as [string, string, string];
const [ann, bob, cy] = people;
const known = 'known@far.example';
const unknown = 'unknown@far.example';
const readersOf: Readonly<Record<string, readonly string[]>> = {
  [ann]: [ann],
  'sales@example.org': [bob, cy],
  'team@example.org': people,
  [known]: [],
  [unknown]: [],
};

const subjectOf = (number: number): string => `Message ${number}.`;
const allowedCounts = { certain: [1], possible: [0, 1], none: [0] };

export const mail: Scenario = {
  async open(office) {
    office.outside.answer = (address) => (address === unknown ? 'failed' : 'delivered');
    await office.json(['domain', 'add', 'example.org']);
    for (const address of people) await office.json(['account', 'add', address]);
    await office.json(['address', 'add', 'sales@example.org', '--to', bob, cy]);
    await office.json(['group', 'create', 'team@example.org', ...people, '--posting', 'anyone']);
  },

  steps: {
    send: {
      draw: (dice) => ({ from: dice.pick(people), to: dice.some(Object.keys(readersOf), dice.whole(1, 3)) }),
      run(office, { number, node, args: { from, to } }) {
        const text = `From: ${from}\r\nSubject: ${subjectOf(number)}\r\nMessage-ID: <${number}@example.org>\r\n\r\nHello\r\n`;
        return office.send(from, to, text, node);
      },
    },
  },

  async check(office, history) {
    for (const person of people) {
      const sources = await sourcesOf(office, person);
      for (const operation of history) checkMailbox(person, sources, operation, office.longestOutageMs);
    }

    // A restore holds the queued mail until an operator releases it.
    for (const { number, args, effect, isBeforeRestore } of history) {
      if (isBeforeRestore || effect !== 'certain' || !args.to.includes(known)) continue;
      const hasArrived = office.outside.received.some(({ text }) => text.includes(subjectOf(number)));
      assert.ok(hasArrived, `The other server never got message ${number}.`);
    }
  },
};

function checkMailbox(
  person: string,
  sources: readonly string[],
  { number, args, effect, isBeforeRestore }: Operation,
  outageMs: number,
): void {
  const about = sources.filter((source) => source.includes(`<${number}@example.org>`));
  const bounces = about.filter((source) => source.includes('multipart/report')).length;
  const copies = about.length - bounces;

  const isReader = args.to.some((address: string) => readersOf[address]!.includes(person));
  const expected = allowedCounts[isReader ? effect : 'none'];
  assert.ok(
    expected.includes(copies),
    `A reader has the wrong number of copies: ${person} has message ${number} ${copies} times.`,
  );

  const isBounced = args.from === person && args.to.includes(unknown);
  // A backup can hold a bounce that its queue still offers, and a mailbox recognises the repetition only for a day or two.
  const isUnsure = isBounced && isBeforeRestore && effect !== 'none';
  const expectedBounces = isUnsure ? [0, 1, 2] : allowedCounts[isBounced ? effect : 'none'];
  // So can a cluster that stops between storing a bounce and recording that, and stays down for longer.
  const isRepeated = bounces === 2 && expectedBounces.includes(1) && outageMs > dayMs;
  assert.ok(
    expectedBounces.includes(bounces) || isRepeated,
    `A sender has the wrong number of bounces: ${person} has ${bounces} of message ${number}.`,
  );
}

function sourcesOf(office: Office, person: string): Promise<string[]> {
  return office.jmap(person, async ({ ref, options, folderId }) => {
    const { core } = office.node().context;
    const page = { kind: 'messages', folderId: await folderId('INBOX'), afterUid: 0, limit: 100 } as const;
    const messages = await core.query(ref, page, options);
    return await Promise.all(messages.map(async ({ body }) => Buffer.from(await core.readBody(body.hash)).toString()));
  });
}
