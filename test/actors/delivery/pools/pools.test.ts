import assert from 'node:assert/strict';
import { test } from 'node:test';
import { placementOf } from '../../../../actors/delivery/courier/pools/placement.ts';
import { ipPoolsKind } from '../../../../actors/delivery/pools/pools.ts';
import type { PoolPolicy, PoolsProtocol, Refund } from '../../../../actors/delivery/pools/protocol.ts';
import { poolSettings } from '../../../../actors/delivery/pools/settings.ts';
import { assignedPool } from '../../../../actors/delivery/routing/pool-choice.ts';
import { dayMs } from '../../../../runtime/base/durations.ts';
import { ActorBench } from '../../../support/actor-bench.ts';

const [first, second, v6] = ['192.0.2.1', '192.0.2.2', '2001:db8::1'];

class Pools extends ActorBench<PoolsProtocol> {
  constructor() {
    super(ipPoolsKind);
  }

  report(node: string, name: string, addresses: readonly string[], offers: [string, string[]][] = []) {
    const sources = addresses.map((address) => ({ name, address }));
    return this.ask({ kind: 'report', node, sources, isOpen: true, offers });
  }

  configure(pool: string, changes: Partial<PoolPolicy>) {
    return this.ask({ kind: 'configure', pool, changes });
  }

  take(addresses: readonly string[], mails: number, refund: Refund | null = null) {
    return this.ask({ kind: 'take', pool: 'news', addresses, mails, refund });
  }

  /** Where n1, which has no addresses, would send the mail of the pool. */
  placement(): string {
    const placement = placementOf('news', this.report('n1', '', []).pools);
    return placement.kind === 'pool' ? placement.nodes.join() : placement.kind;
  }
}

void test('an address sends its allowance per day, and advances only after a day on which it used half', () => {
  const pools = new Pools();
  pools.configure('news', { warmUp: [10, 40] });
  const sentPerDay = [4, 99, 19, 20, 1_000].map((wanted) => {
    const { mails } = pools.take([first], wanted);
    pools.advance(dayMs);
    return mails;
  });
  assert.deepEqual(sentPerDay, [4, 10, 19, 20, 1_000]);
  pools.report('n2', 'news', [first]);
  pools.ask({ kind: 'setDay', address: first, day: 2 });
  assert.deepEqual([pools.take([first], 99).mails, pools.take([first], 1).mails], [40, 0]);
});

void test('unused permits return, but not to another day', () => {
  const pools = new Pools();
  pools.configure('news', { warmUp: [10, 10] });
  const { day, addresses } = pools.take([first, v6], 10);
  assert.deepEqual(addresses, [first, v6]);
  pools.take(addresses, 0, {
    day,
    byAddress: [
      [v6, 10],
      [first, 3],
    ],
  });
  assert.deepEqual([pools.take([first], 9).mails, pools.take([v6], 9).mails], [3, 9]);
  pools.advance(dayMs);
  assert.equal(pools.take([first], 10).mails, 10);
  pools.take([first], 0, { day, byAddress: [[first, 10]] });
  assert.equal(pools.take([first], 1).mails, 0);
});

void test('an address that warms up gets mail before a warm one', () => {
  const pools = new Pools();
  pools.configure('news', { warmUp: [5] });
  pools.report('n2', 'news', [first, second]);
  pools.ask({ kind: 'setDay', address: first, day: null });
  const taken = [1, 2].map(() => pools.take([first, second], 50)).map(({ addresses, mails }) => [...addresses, mails]);
  assert.deepEqual(taken, [
    [second, 5],
    [first, 50],
  ]);
});

void test('mail follows the fallback of a silent node and the overflow of a used allowance', () => {
  const pools = new Pools();
  pools.report('n2', 'news', [first]);
  pools.report('n3', 'shared', [second]);
  pools.configure('news', { fallback: 'pool:shared', warmUp: [1] });
  assert.equal(pools.placement(), 'n2');
  pools.take([first], 1);
  assert.equal(pools.placement(), 'wait');
  pools.configure('news', { overflow: 'default' });
  assert.equal(pools.placement(), 'default');
  const passWithout = (isReporting: boolean): string => {
    for (let step = 0; step < 6; step++) {
      pools.advance(2_000);
      pools.report('n3', 'shared', isReporting ? [second] : []);
    }
    return pools.placement();
  };
  assert.equal(passWithout(true), 'n3');
  assert.equal(passWithout(false), 'default');
  pools.configure('shared', {});
  pools.configure('shared', { fallback: 'pool:news' });
  assert.equal(pools.placement(), 'wait');
  assert.throws(() => pools.configure('news', { fallback: 'pool:typo' }), { code: 'unknownPool' });
});

void test('an outage of the pool actor does not make the nodes seem down', () => {
  const pools = new Pools();
  pools.report('n2', 'news', [first]);
  pools.advance(60_000);
  assert.equal(pools.placement(), 'n2');
});

void test('a node gets each offer once', () => {
  const pools = new Pools();
  pools.report('n2', 'news', [first]);
  for (let i = 0; i < 2; i++) pools.report('n1', '', [], [['n2', ['far.example/pool-news']]]);
  assert.equal(pools.query({ kind: 'hasOffers', node: 'n2' }), true);
  assert.deepEqual(pools.report('n2', 'news', [first]).queues, ['far.example/pool-news']);
  assert.equal(pools.query({ kind: 'hasOffers', node: 'n2' }), false);
});

void test('a pool is assigned by address, then domain, then stream', () => {
  const settings: Record<string, string> = {
    'pools.senders': poolSettings['pools.senders']!.is.canonical('Example.org=domain, ann@example.org=vip')!,
    'pools.streams': 'bulk=news marketing=ads transactional=orders',
  };
  const poolOf = (reversePath: string, stream: string | null) =>
    assignedPool((key) => settings[key] ?? '', { reversePath, stream });
  assert.equal(poolOf('Ann@example.org', 'bulk'), 'vip');
  assert.equal(poolOf('joann@example.org', 'bulk'), 'domain');
  const byStream = ['marketing', 'newsletter', 'alerts', null].map((stream) => poolOf('a@sub.example.org', stream));
  assert.deepEqual(byStream, ['ads', 'news', 'orders', 'orders']);
  assert.equal(poolSettings['pools.senders']!.is.canonical('example.org=no/pool'), null);
});

void test("an operator's assignment of a sender goes before the pool that the sender names", () => {
  const setting = (key: string): string => (key === 'pools.senders' ? 'example.org=shared' : 'bulk=news');
  const poolOf = (reversePath: string, asked: string) => assignedPool(setting, { reversePath, stream: 'bulk' }, asked);
  assert.equal(poolOf('ann@example.org', 'vip'), 'shared');
  assert.equal(poolOf('ann@example.com', 'vip'), 'vip');
  assert.equal(poolOf('ann@example.com', 'no/name'), 'news');
});
