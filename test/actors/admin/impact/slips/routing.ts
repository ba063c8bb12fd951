/** Slips with rules, addresses, forwards, groups, block lists, quotas and filters. */
import assert from 'node:assert/strict';
import { runPosts } from '../../../delivery/fan-out/run-posts.ts';
import { ann, bob, type Office, type Slip } from '../slip.ts';

const sink = 'null@example.org';
const sales = 'sales@example.org';
const addSink = `address add ${sink} --discard`;
const undelete = (address: string): string => `mailbox undelete ${address} --discarded`;
const ofGroup = [`group create ${sales} --posting anyone`, `group add-member ${sales} ${bob}`];

interface Row extends Pick<Slip, 'title' | 'shows'> {
  readonly before?: readonly string[];
  readonly request: readonly [endpoint: string, args: object];
  readonly to?: string;
  /** The sender hears of it, and sends the message again after the undo. */
  readonly isRefused?: true;
  /** It appears in `impact list` until it is undone. */
  readonly isListed?: true;
  readonly undo: readonly string[];
  readonly reader?: string;
}

async function runAll(office: Office, lines: readonly string[]): Promise<void> {
  for (const line of lines) await office.run(line, 'discard;');
}

async function send(office: Office, to: string): Promise<void> {
  await office.send(to, 'order');
  await runPosts(office.context);
}

const listed = async (office: Office): Promise<number> => (await office.call('impact-list', {})).impacts.length;

const slipOf = ({
  title,
  shows,
  before = [],
  request,
  to = bob,
  isRefused,
  isListed,
  undo,
  reader = bob,
}: Row): Slip => ({
  title,
  shows,
  covers: [`endpoint ${request[0]}`],
  arrange: (office) => runAll(office, before),
  preview: (office) => office.preview(...request),
  async slip(office) {
    assert.match((await office.call(...request)).warnings.join('\n'), shows);
    await office.settle();
    assert.equal(await listed(office), isListed ? 1 : 0);
    await (isRefused ? assert.rejects(send(office, to)) : send(office, to));
    assert.ok(!(await office.subjects(reader)).includes('order'));
  },
  undo: (office) => runAll(office, undo),
  async check(office) {
    if (isRefused) await send(office, to);
    assert.deepEqual(
      (await office.subjects(reader)).filter((subject) => subject === 'order'),
      ['order'],
    );
    assert.equal(await listed(office), 0);
  },
});

const exempted = [
  addSink,
  `rule add bob --to ${bob} --tag-subject ok --stop`,
  `rule add spam --text order --redirect ${sink}`,
];
const onlySales = [...ofGroup, `rule add closed --unless-to-group ${sales} --reject No`];

const rows: readonly Row[] = [
  {
    title: 'a rule without a condition discards all mail, while deleted mail is not kept',
    before: [addSink, 'set mailbox.keepDeleted none --now', 'impact dismiss --all'],
    request: ['rule-add', { name: 'spam', actions: [{ kind: 'redirect', address: sink }] }],
    shows: /"spam" of the server discards all mail\./,
    isListed: true,
    undo: ['rule set spam --mode off', 'mailbox undelete --all --since 1d --discarded --reason policy'],
  },
  {
    title: 'an exception is moved behind its rule',
    before: exempted,
    request: ['rule-set', { name: 'bob', position: 2 }],
    shows: /loses the exception for the rule "bob"/,
    undo: ['rule set bob --position 1', undelete(bob)],
  },
  {
    title: 'an exception is removed',
    before: exempted,
    request: ['rule-remove', { name: 'bob' }],
    shows: /loses the exception for the rule "bob"/,
    undo: [undelete(bob)],
  },
  {
    title: 'an address in use is replaced by one that discards',
    before: [`address add ${sales} --to ${bob}`, `address remove ${sales}`],
    request: ['address-add', { address: sales, targets: [], type: 'discard', keep: null }],
    to: sales,
    shows: /accepted and discarded/,
    isListed: true,
    undo: [`address remove ${sales}`, undelete(bob)],
  },
  {
    title: 'an alias is left with a target that discards',
    before: [addSink, `address add ${sales} --to ${bob} ${sink}`],
    request: ['address-set', { address: sales, remove: [bob] }],
    to: sales,
    shows: /accepted and discarded/,
    isListed: true,
    undo: [`address set ${sales} --add ${bob}`, undelete(ann)],
    reader: ann,
  },
  {
    title: 'the wrong alias is removed',
    before: [`address add ${sales} --to ${bob}`],
    request: ['address-remove', { address: sales }],
    to: sales,
    shows: /is refused.*again for bob@/,
    isRefused: true,
    undo: [`address add ${sales} --to ${bob}`],
  },
  {
    title: 'a member of a group forwards to an address that discards',
    before: [addSink, ...ofGroup, `group add-member ${sales} ${ann}`],
    request: ['account-set', { address: bob, forward: { targets: [sink], keepsCopy: false } }],
    to: sales,
    shows: /accepted and discarded/,
    isListed: true,
    undo: [`account set ${bob} --forward none`, undelete(bob)],
  },
  {
    title: 'the catch-all discards',
    before: [addSink, `domain set example.org --catch-all ${ann}`],
    request: ['domain-set', { domain: 'example.org', policy: { catchAll: sink } }],
    to: sales,
    shows: /discarded.*--catch-all ann@/,
    isListed: true,
    undo: [`domain set example.org --catch-all ${ann}`, undelete(ann)],
    reader: ann,
  },
  {
    title: 'the group of an exception is removed',
    before: onlySales,
    request: ['group-remove', { address: sales }],
    shows: /add bob@[^]*rejects all mail\./,
    isRefused: true,
    isListed: true,
    undo: [...ofGroup, `rule set closed --unless-to-group ${sales}`],
  },
  ...['group-change-members', 'group-import'].map(
    (endpoint): Row => ({
      title: `${endpoint} empties the group of an exception`,
      before: onlySales,
      request: [endpoint, { address: sales, remove: [bob] }],
      shows: /has no members[^]*rejects all mail\./,
      isRefused: true,
      isListed: true,
      undo: ofGroup.slice(1),
    }),
  ),
  {
    title: 'a quota lacks its unit',
    before: [`send --from ${ann} --to ${bob} --subject first`],
    request: ['mailbox-quota', { address: bob, quotaBytes: 5 }],
    shows: /quota of 5 bytes/,
    isRefused: true,
    isListed: true,
    undo: [`mailbox quota ${bob} 5G`],
  },
  {
    title: 'a filter with an empty text discards all mail',
    request: [
      'sieve-put',
      { address: bob, name: 'a', source: 'if header :contains "subject" "" { discard; stop; }', activates: true },
    ],
    shows: /discards all of its mail/,
    isListed: true,
    undo: [`sieve deactivate ${bob}`, undelete(bob)],
  },
  {
    title: 'the wrong script is activated',
    before: [`sieve put ${bob} - --inactive`],
    request: ['sieve-activate', { address: bob, name: 'main' }],
    shows: /discards all of its mail/,
    isListed: true,
    undo: [`sieve deactivate ${bob}`, undelete(bob)],
  },
];

/** These refuse only the mail of other servers, which the office does not have. */
const refusingOutsiders: readonly Row[] = [
  {
    title: 'a top-level domain is blocked',
    request: ['block-add', { entries: [{ sender: '.com' }] }],
    shows: /refuses all mail .* from \*\.com/,
    isListed: true,
    undo: ['block remove *.com'],
  },
  {
    title: 'a public group is closed',
    before: ofGroup,
    request: ['group-set', { address: sales, posting: 'members' }],
    to: sales,
    shows: /not from its members.*--posting anyone/,
    undo: [`group set ${sales} --posting anyone`],
  },
];

export default [
  ...rows.map(slipOf),
  ...refusingOutsiders.map(
    (row): Slip => ({
      ...slipOf({ ...row, isRefused: true }),
      ...(row.request[0] === 'block-add' && { covers: ['endpoint block-add', 'endpoint block-remove'] }),
      async slip(office) {
        await office.call(...row.request);
        assert.equal(await listed(office), row.isListed ? 1 : 0);
      },
    }),
  ),
];
