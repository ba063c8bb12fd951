import assert from 'node:assert/strict';
import { test } from 'node:test';
import { livenessSettings } from '../../../../cluster/membership/liveness/settings.ts';
import { nodeId } from '../../../../runtime/base/ids.ts';
import { travelMs } from '../../../../library/simulator/link-quality.ts';
import { LivenessWorld } from './liveness-world.ts';

const n1 = nodeId('n1');
const n2 = nodeId('n2');

function settled(options: ConstructorParameters<typeof LivenessWorld>[0] = {}): LivenessWorld {
  const world = new LivenessWorld(options);
  world.start();
  world.run(30_000);
  return world;
}

function pauseRepeatedly(world: LivenessWorld, times: number, forMs: number, betweenMs: number): void {
  for (let i = 0; i < times; i++) {
    world.pause('n2', forMs);
    world.run(forMs + betweenMs);
  }
}

void test('with 5 % packet loss, no peer is suspected in the 15 minutes after the first', () => {
  const world = new LivenessWorld({ groups: 3 });
  world.delayMs = () => travelMs({ roundTripMs: 200, lossPart: 0.05 }, world.dice);
  world.start();
  world.run(16 * 60_000);
  assert.deepEqual(
    world.told.filter(({ kind, atMs }) => kind === 'suspect' && atMs > 60_000),
    [],
  );
  assert.ok(world.isSettled(), world.story());
});

void test('on a slow link, the first candidate wins before the second one starts', () => {
  const world = new LivenessWorld({ groups: 3 });
  world.delayMs = () => 200;
  world.start();
  world.run(30_000);
  const victim = world.leaderOf(0)!;
  const killedMs = world.nowMs;
  world.kill(victim);
  world.runUntil(() => world.isSettled(), 3_000);
  assert.equal(world.campaigns(killedMs).filter(({ groups }) => groups.includes(world.groups[0]!)).length, 1);
});

void test('one false suspicion changes nothing; repeated ones lengthen the timeout, and it decays', () => {
  const world = settled();
  const observer = world.liveness('n1');
  pauseRepeatedly(world, 1, 700, 3_000);
  assert.deepEqual([observer.falseSuspicions(n2), observer.timeoutMs(n2)], [1, 450]);
  pauseRepeatedly(world, 8, 700, 3_000);
  assert.equal(observer.falseSuspicions(n2), 2);
  assert.ok(observer.timeoutMs(n2) > 800 && observer.timeoutMs(n2) <= 1_800);
  assert.equal(observer.timeoutMs(nodeId('n3')), 450, 'other peers keep their timeout');
  world.run(25_000);
  assert.equal(observer.timeoutMs(n2), 450);
});

void test('real outages do not lengthen the timeout, and are not false suspicions', () => {
  const world = settled();
  pauseRepeatedly(world, 20, 3_000, 3_000);
  assert.deepEqual([world.liveness('n1').falseSuspicions(n2), world.liveness('n1').timeoutMs(n2)], [0, 450]);
});

void test('long stalls with hardly a break are overload: the peer stops being suspected', () => {
  const world = settled();
  pauseRepeatedly(world, 8, 3_000, 500);
  const adaptedMs = world.nowMs;
  pauseRepeatedly(world, 20, 3_000, 500);
  assert.deepEqual(world.toldBy('n1', 'suspect', adaptedMs), []);
});

void test('a node whose own timers are late gives its peers more time, and its disk too', () => {
  const world = settled();
  pauseRepeatedly(world, 10, 400, 10);
  assert.ok(world.liveness('n2').timeoutMs(n1) > 2_000);
  world.commitMs.set(n2, 2_000);
  world.run(200);
  assert.equal(world.liveness('n2').mayLead, true);
  world.commitMs.delete(n2);
  world.run(6_000);
  assert.equal(world.liveness('n2').timeoutMs(n1), 450);
});

void test('a stall is tolerated while a peer has one too, but only up to the maximum timeout', () => {
  const world = settled();
  world.commitMs.set(n1, 1_000);
  world.run(300);
  world.commitMs.set(n2, 14_000);
  world.run(300);
  assert.equal(world.liveness('n2').mayLead, true);
  world.commitMs.set(n2, 15_000);
  world.run(300);
  assert.equal(world.liveness('n2').mayLead, false);
});

void test('the timeout stays within the configured bounds', () => {
  const world = settled({ settings: { ...livenessSettings, silenceMs: 2_000, silenceMsMax: 3_000 } });
  assert.equal(world.liveness('n1').timeoutMs(n2), 2_000);
  pauseRepeatedly(world, 1, 1_800, 1_000);
  assert.deepEqual(world.toldBy('n1', 'suspect'), []);
  world.delayMs = () => travelMs({ roundTripMs: 400, lossPart: 0.05 }, world.dice);
  world.run(60_000);
  assert.equal(world.liveness('n1').timeoutMs(n2), 3_000);
});
