/** The requests of a webmail (RFC 8621 §4.10), for any JMAP server. Each is verified after it is timed. */
import assert from 'node:assert/strict';
import { benchPassword } from '../load/recipients.ts';

type Invocation = readonly [name: string, args: object];

interface Email {
  readonly id: string;
  readonly preview: string;
  readonly keywords: Readonly<Record<string, true>>;
  readonly bodyValues: object;
}

/** The members that the benchmark reads, of any response. */
interface Answer {
  readonly state: string;
  readonly queryState: string;
  readonly ids: readonly string[];
  readonly updated: readonly string[];
  readonly list: readonly (Email & { readonly emailIds: readonly string[] })[];
}

const mail = 'urn:ietf:params:jmap:mail';
const threadsOnPage = 50;
const changedEmails = 5;
const listProperties = [
  'threadId',
  'mailboxIds',
  'keywords',
  'hasAttachment',
  'from',
  'to',
  'subject',
  'receivedAt',
  'size',
  'preview',
];

const resultOf = (at: number, name: string, path: string) => ({ resultOf: String(at), name, path });

const listOf = (mailboxId: string) => ({
  filter: { inMailbox: mailboxId },
  sort: [{ property: 'receivedAt', isAscending: false }],
  collapseThreads: true,
  calculateTotal: true,
});

export class Webmail {
  readonly #apiUrl: URL;
  readonly #headers: Readonly<Record<string, string>>;
  readonly #accountId: string;

  private constructor(apiUrl: URL, headers: Readonly<Record<string, string>>, accountId: string) {
    this.#apiUrl = apiUrl;
    this.#headers = headers;
    this.#accountId = accountId;
  }

  /** Fetches only the session. */
  static async signIn(httpPort: number, user: string): Promise<Webmail> {
    const authorization = `Basic ${btoa(`${user}:${benchPassword}`)}`;
    const headers = { authorization, 'content-type': 'application/json', 'accept-encoding': 'identity' };
    const response = await fetch(`http://127.0.0.1:${httpPort}/.well-known/jmap`, { headers });
    if (!response.ok) throw new Error(`The JMAP session has the status ${response.status}: ${await response.text()}`);
    const session = (await response.json()) as { apiUrl: string; primaryAccounts: Record<string, string> };
    return new Webmail(new URL(session.apiUrl, response.url), headers, session.primaryAccounts[mail]!);
  }

  async inboxId(): Promise<string> {
    return (await this.#request(['Mailbox/query', { filter: { role: 'inbox' } }])).answers[0]!.ids[0]!;
  }

  /** Lists the newest threads with their previews. Returns the time in milliseconds, and the longest thread. */
  async firstPage(mailboxId: string): Promise<{ readonly ms: number; readonly threadId: string }> {
    const { ms, answers } = await this.#request(
      ['Email/query', { ...listOf(mailboxId), limit: threadsOnPage }],
      ['Email/get', { '#ids': resultOf(0, 'Email/query', '/ids'), properties: ['threadId'] }],
      ['Thread/get', { '#ids': resultOf(1, 'Email/get', '/list/*/threadId') }],
      ['Email/get', { '#ids': resultOf(2, 'Thread/get', '/list/*/emailIds'), properties: listProperties }],
    );
    const [threads, emails] = [answers[2]!.list, answers[3]!.list];
    assert.ok(threads.length === threadsOnPage && emails.length > threadsOnPage, 'The page lacks threads.');
    assert.ok(
      emails.every(({ preview }) => preview !== ''),
      'The page lacks previews.',
    );
    return { ms, threadId: threads.reduce((a, b) => (b.emailIds.length > a.emailIds.length ? b : a)).id };
  }

  async openThread(threadId: string): Promise<number> {
    const properties = ['messageId', 'cc', 'replyTo', 'sentAt', 'htmlBody', 'attachments', 'bodyValues'];
    const { ms, answers } = await this.#request(
      ['Thread/get', { ids: [threadId] }],
      ['Email/get', { '#ids': resultOf(0, 'Thread/get', '/list/*/emailIds'), properties, fetchHTMLBodyValues: true }],
    );
    assert.ok(
      answers[1]!.list.every(({ bodyValues }) => Object.keys(bodyValues).length === 1),
      'The thread lacks text.',
    );
    return ms;
  }

  /** Reads or unreads a few emails, and times the request that then finds all changes. */
  async sync(mailboxId: string): Promise<number> {
    const { answers: before } = await this.#request(
      ['Email/query', { ...listOf(mailboxId), limit: changedEmails }],
      ['Email/get', { '#ids': resultOf(0, 'Email/query', '/ids'), properties: ['keywords'] }],
      ['Thread/get', { ids: [] }],
      ['Mailbox/get', { ids: [] }],
    );
    const [query, emails, threads, folders] = before as [Answer, Answer, Answer, Answer];
    const patches = emails.list.map(
      ({ id, keywords }) => [id, { 'keywords/$seen': keywords['$seen'] ? null : true }] as const,
    );
    await this.#request(['Email/set', { update: Object.fromEntries(patches) }]);
    const { ms, answers } = await this.#request(
      ['Mailbox/changes', { sinceState: folders.state }],
      ['Mailbox/get', { '#ids': resultOf(0, 'Mailbox/changes', '/updated') }],
      ['Email/changes', { sinceState: emails.state }],
      ['Email/get', { '#ids': resultOf(2, 'Email/changes', '/updated'), properties: ['keywords', 'mailboxIds'] }],
      ['Thread/changes', { sinceState: threads.state }],
      ['Email/queryChanges', { ...listOf(mailboxId), sinceQueryState: query.queryState }],
    );
    assert.equal(answers[3]!.list.length, changedEmails, 'The sync lacks changes.');
    return ms;
  }

  async #request(
    ...calls: readonly Invocation[]
  ): Promise<{ readonly ms: number; readonly answers: readonly Answer[] }> {
    const methodCalls = calls.map(([name, args], at) => [name, { accountId: this.#accountId, ...args }, String(at)]);
    const body = JSON.stringify({ using: ['urn:ietf:params:jmap:core', mail], methodCalls });
    const startMs = performance.now();
    const text = await (await fetch(this.#apiUrl, { method: 'POST', headers: this.#headers, body })).text();
    const ms = performance.now() - startMs;
    const { methodResponses } = JSON.parse(text) as { methodResponses?: [string, Answer][] };
    if (methodResponses?.some(([name]) => name === 'error') !== false)
      throw new Error(`A JMAP request failed: ${text.slice(-1_000)}`);
    return { ms, answers: methodResponses.map(([, answer]) => answer) };
  }
}
