import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runOrder } from '../../../../actors/operations/certificates/acme/order.ts';
import type { AcmeResponse } from '../../../../actors/operations/certificates/acme/transport.ts';
import type {
  Account,
  Challenge,
  OrderOutcome,
  PendingOrder,
} from '../../../../actors/operations/certificates/protocol.ts';
import { dayMs } from '../../../../runtime/base/durations.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { directoryUrl, FakeCa, type Leaf, newKeys, problem } from './fake-ca.ts';

const name = 'mx1.example.org';

/** Every wait ends at once, and time moves by its length. */
class HurriedClock extends FakeClock {
  override after(delayMs: number, wake: () => void): () => void {
    queueMicrotask(() => this.advance(delayMs));
    return super.after(delayMs, wake);
  }
}

class World {
  readonly clock = new HurriedClock();
  readonly stored = {
    account: null as Account | null,
    order: null as PendingOrder | null,
    challenge: null as Challenge | null,
  };
  readonly ca = new FakeCa(this.clock, () => this.stored.challenge);
  contact = '';

  /** @param requestsMax the node dies before it reads the response to this request */
  async attempt(requestsMax = Infinity): Promise<OrderOutcome> {
    const abort = new AbortController();
    const outcome = await runOrder(
      {
        name,
        plan: { directory: directoryUrl, contact: this.contact },
        ...this.stored,
        challenges: ['http-01', 'tls-alpn-01'],
        signal: abort.signal,
        save: async (progress) => void Object.assign(this.stored, progress),
      },
      {
        clock: this.clock,
        send: async (request) => {
          const response = await this.ca.send(request);
          if (this.ca.requests.length === requestsMax) abort.abort();
          abort.signal.throwIfAborted();
          return response;
        },
      },
    );
    if (outcome.kind === 'issued') this.stored.order = null;
    return outcome;
  }

  async summary(): Promise<string> {
    const outcome = await this.attempt();
    if (outcome.kind === 'failed') return `${outcome.error.code} ${outcome.scope} ${outcome.retryAfterMs}`;
    return outcome.kind === 'issued' ? `issued by ${outcome.validatedBy}` : outcome.kind;
  }
}

void test('an order uses the first challenge type, falls back to the other, and reuses a valid authorization', async () => {
  const world = new World();
  assert.equal(await world.summary(), 'issued by http-01');
  world.ca.reachable = ['tls-alpn-01'];
  assert.equal(await world.summary(), 'issued by tls-alpn-01');
  world.ca.reachable = [];
  assert.equal(await world.summary(), 'acmeValidationFailed name null');
  world.ca.reusesAuthorizations = true;
  assert.equal(await world.summary(), 'issued by null');
  assert.equal(world.ca.accounts.length, 1);
});

void test('a DNS failure uses up one validation, and its text has no control characters', async () => {
  const world = new World();
  Object.assign(world.ca, { reachable: [], validationProblem: 'dns' });
  const outcome = await world.attempt();
  assert.ok(outcome.kind === 'failed');
  assert.match(outcome.error.text, /http-01: detail +of dns\. Fix: publish an A or AAAA record for mx1/);
  assert.equal(world.ca.orders.length, 1);
});

void test('after a death at any request, the next attempt finishes with one account and one certificate', async () => {
  const complete = new World();
  await complete.attempt();
  for (let requests = 1; requests <= complete.ca.requests.length; requests++) {
    const world = new World();
    await assert.rejects(world.attempt(requests), { name: 'AbortError' });
    assert.equal((await world.attempt()).kind, 'issued', `after ${requests} requests`);
    assert.equal(world.ca.accounts.length, 1);
    assert.equal(world.ca.orders.filter(({ status }) => status !== 'pending').length, 1);
  }
});

void test('a changed contact is sent, and an account or order that the CA has lost is created again', async () => {
  const world = new World();
  await world.attempt();
  world.contact = 'ann@example.org';
  await world.attempt();
  assert.deepEqual(world.ca.accounts[0]?.contact, ['mailto:ann@example.org']);
  world.ca.accounts.length = 0;
  world.stored.order = { url: 'https://ca.test/order/99', keyPem: '' };
  assert.equal(await world.summary(), 'issued by http-01');
  assert.equal(world.ca.accounts.length, 1);
});

const plain = (status: number, body: string, headers = {}): AcmeResponse => ({ status, headers, body });
const times = (count: number, response: AcmeResponse): AcmeResponse[] => Array.from({ length: count }, () => response);
const inOneDay = new Date(new FakeClock().nowMs() + dayMs).toUTCString();
const pending = {
  status: 'pending',
  identifier: { value: name },
  challenges: [{ type: 'http-01', url: 'https://ca.test/c', status: 'processing', token: 't' }],
};

const responses: readonly [string, string, AcmeResponse[], string][] = [
  ['bad nonces are retried', 'finalize', times(5, problem(400, 'badNonce')), 'issued by http-01'],
  ['endless bad nonces end the attempt', 'finalize', times(50, problem(400, 'badNonce')), 'acmeServerError ca null'],
  ['a short Retry-After is awaited', 'new-order', [plain(503, '', { 'retry-after': '3' })], 'issued by http-01'],
  [
    'a long Retry-After is reported',
    'new-order',
    [problem(429, 'rateLimited', { 'retry-after': '7200' })],
    'acmeRateLimited name 7200000',
  ],
  [
    'Retry-After may be a date',
    'new-account',
    [problem(429, 'rateLimited', { 'retry-after': inOneDay })],
    `acmeRateLimited ca ${dayMs}`,
  ],
  [
    'a rate limit without Retry-After lasts an hour',
    'new-order',
    [plain(429, 'slow down')],
    'acmeRateLimited name 3600000',
  ],
  [
    'a rejected name concerns only that name',
    'new-order',
    [problem(400, 'rejectedIdentifier')],
    'acmeRefused name null',
  ],
  ['a rejected contact concerns all names', 'new-account', [problem(400, 'invalidContact')], 'acmeRefused ca null'],
  ['a web page is not a directory', 'directory', [plain(200, '<html>')], 'acmeBadResponse ca null'],
  ['a redirect is not followed', 'directory', [plain(302, '', { location: directoryUrl })], 'acmeBadResponse ca null'],
  [
    'a URL without TLS is not used',
    'new-account',
    [plain(201, '{}', { location: 'http://ca.test/a' })],
    'acmeBadResponse ca null',
  ],
  [
    'a validation that never ends times out',
    'authorization',
    times(99, plain(200, JSON.stringify(pending))),
    'acmeTimeout name null',
  ],
];

for (const [title, kind, scripted, expected] of responses) {
  void test(title, async () => {
    const world = new World();
    world.ca.scripted.set(kind, scripted);
    assert.equal(await world.summary(), expected);
  });
}

void test('polling waits as long as Retry-After says', async () => {
  const world = new World();
  world.ca.scripted.set('order', [
    plain(200, JSON.stringify({ status: 'pending', authorizations: [], finalize: directoryUrl }), {
      'retry-after': '40',
    }),
  ]);
  assert.equal(await world.summary(), 'issued by http-01');
  assert.equal(world.clock.monotonicMs(), 40_000);
});

void test('an unusable certificate is discarded together with its order', async () => {
  const [other, nowMs] = [await newKeys(), new FakeClock().nowMs()];
  const cases: readonly [RegExp, Partial<Leaf>, ((chain: string) => string)?][] = [
    [/another key/, { publicKey: other.publicKey }],
    [/does not cover/, { name: 'other.example.org' }],
    [/signatures/, { signingKey: other.privateKey }],
    [/expired/, { notBeforeMs: nowMs - 2 * dayMs, notAfterMs: nowMs - dayMs }],
    [/not valid yet/, { notBeforeMs: nowMs + dayMs }],
    [/two thirds/, { notBeforeMs: nowMs - 300 * dayMs }],
    [/not a PEM/, {}, (chain) => chain.slice(0, -100)],
    [/not a PEM/, {}, () => ''],
    [/cannot be parsed/, {}, (chain) => chain.replace('MII', 'AAA')],
    [/too long/, {}, (chain) => chain.repeat(20)],
  ];
  for (const [reason, changeLeaf, changeChain = (chain: string) => chain] of cases) {
    const world = new World();
    Object.assign(world.ca, { changeLeaf, changeChain });
    const outcome = await world.attempt();
    assert.ok(outcome.kind === 'failed', String(reason));
    assert.equal(outcome.error.code, 'acmeBadCertificate');
    assert.match(outcome.error.text, reason);
    assert.equal(world.stored.order, null);
  }
});
