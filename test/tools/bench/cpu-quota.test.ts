// Tier: long
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findCgroup, quotaFiles } from '../../../bench/measure/cgroups.ts';
import { cpuShareOf, usableCpuShare } from '../../../bench/scenarios/cluster-load.ts';
import { parseSettings } from '../../../bench/settings.ts';

const unified = '30 24 0:26 / /sys/fs/cgroup/unified rw shared:5 - cgroup2 cgroup2 rw';
const cpuset = '31 24 0:27 / /sys/fs/cgroup/cpuset rw - cgroup cgroup rw,cpuset';
const cpu = (root: string): string => `32 24 0:28 ${root} /sys/fs/cgroup/cpu,cpuacct rw - cgroup cgroup rw,cpu,cpuacct`;

void test('cgroup: the v1 CPU controller is preferred to the unified hierarchy beside it', () => {
  const found = findCgroup('cpu', '3:cpuset:/a\n2:cpu,cpuacct:/b\n0::/c\n', [unified, cpuset, cpu('/')].join('\n'));
  assert.deepEqual(found, { version: 1, directory: '/sys/fs/cgroup/cpu,cpuacct/b' });
});

void test('cgroup: a container mounts its own cgroup as the root', () => {
  assert.equal(
    findCgroup('cpu', '2:cpu,cpuacct:/docker/1\n', cpu('/docker/1'))?.directory,
    '/sys/fs/cgroup/cpu,cpuacct',
  );
});

void test('cgroup: v2 is used without a v1 CPU controller, and nothing without a mount', () => {
  assert.deepEqual(findCgroup('cpu', '0::/a.scope\n', unified), {
    version: 2,
    directory: '/sys/fs/cgroup/unified/a.scope',
  });
  assert.equal(findCgroup('cpu', '0::/\n', cpuset), null);
});

void test('quota: a quarter of a core is 5 ms of every 20 ms', () => {
  assert.deepEqual(quotaFiles(2, 0.25), [['cpu.max', '5000 20000']]);
  assert.deepEqual(quotaFiles(1, 0.25), [
    ['cpu.cfs_period_us', '20000'],
    ['cpu.cfs_quota_us', '5000'],
  ]);
});

void test('--cpu-share: sets the quota or turns it off; the default is rounded down, but not below the minimum', () => {
  const shareOf = (args: string[], fittingCores = 1.5 / 9): number | null => {
    const settings = parseSettings(['any', ...args], () => ({ sessions: [1], sizesKib: [1], modes: ['open'] }));
    return cpuShareOf(settings, fittingCores);
  };
  assert.deepEqual([shareOf([]), shareOf([], 0.01)], [0.16, 0.05]);
  assert.deepEqual([shareOf(['--cpu-share', '2']), shareOf(['--cpu-share', 'off'])], [2, null]);
  for (const text of ['0', '25%', ''])
    assert.throws(() => shareOf(['--cpu-share', text]), /--cpu-share must be auto, off or/);
});

void test('--cpu-share: without permission, the default is dropped with a warning, and an explicit quota fails', async () => {
  const said = [];
  const shareOf = (cpuShare, check) => usableCpuShare({ cpuShare }, 0.5, (text) => said.push(text), check);
  const denied = () => Promise.reject(new Error('permission denied'));
  assert.equal(await shareOf('auto', () => Promise.resolve()), 0.5);
  assert.equal(await shareOf('auto', denied), null);
  await assert.rejects(shareOf(0.25, denied), /permission denied/);
  assert.deepEqual(said, ['WARNING: measuring without a CPU quota. permission denied']);
});
