/** The checks of `sudden-full.ts` apply only while no other fault is active, which is rare in mixed seeds. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { drawPlan } from './plan.ts';
import { carryOut } from './seed-worker.ts';

const given = { nodes: 3, forming: 'configured', profile: 'long' } as const;
/** Long enough for the handover to be checked. */
const fullMsMin = 11_000;

void test('a node whose disk fills up in one step pauses its replicas and hands over its shards', async () => {
  for (let seed = 1; ; seed++) {
    const { faults, activeMs, machines } = drawPlan(seed, given);
    const full = faults.find(({ kind }) => kind === 'suddenFull');
    if (full === undefined || Math.min(full.forMs, activeMs - full.atMs) < fullMsMin) continue;
    // A late node joins through one of the faults that are left out.
    if (machines.some(({ isLate }) => isLate)) continue;
    const without = faults.filter((fault) => fault !== full).map(({ number }) => number);
    const { broken, story } = await carryOut({ seed, given, without }, null);
    assert.equal(broken, null, story.join('\n'));
    return;
  }
});
