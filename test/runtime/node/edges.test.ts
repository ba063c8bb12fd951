import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../../runtime/base/clock.ts';
import { metrics } from '../../../app/metrics.ts';
import { Edges } from '../../../runtime/node/edges.ts';
import type { FrailConfig } from '../threads/frail-edge.ts';
import { PlainTarget } from '../threads/plain-target.ts';

void test('what a worker has counted stays when it goes down, and when it serves again', async (t) => {
  const target = new PlainTarget();
  const back = Promise.withResolvers<void>();
  const specs = ['smtp-1', 'smtp-2'].map((name) => ({
    name,
    entry: new URL('../threads/frail-edge.ts', import.meta.url),
    config: (): FrailConfig => ({ generation: 1, accepted: 7 }),
  }));
  const ignore = (): void => undefined;
  const info = (_fields: unknown, text: string): void => {
    if (text === 'worker restarted') back.resolve();
  };
  const edges = new Edges(specs, { clock: systemClock, log: { info, warn: ignore, error: ignore } }, metrics);
  t.after(() => edges.stop(0));
  await edges.start({ target });
  const accepted = async () => (await edges.stats('smtp'))['ringpost_mails_accepted_total smtp'];
  assert.equal(await accepted(), 14);
  // Of the worker that has subscribed last.
  target.topics.get('fault')?.('exit');
  while (edges.down.length === 0) await new Promise<void>((resolve) => systemClock.soon(resolve));
  assert.equal(await accepted(), 14);
  await back.promise;
  assert.equal(await accepted(), 21);
});
