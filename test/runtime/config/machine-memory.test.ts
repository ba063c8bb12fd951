/** Finding the memory limit, and what is sized from it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { edgeSpecs } from '../../../actors/edge/edge-specs.ts';
import { configSchema } from '../../../app/config.ts';
import { scaledToMemory, setMemoryLimit } from '../../../runtime/base/memory.ts';
import { mebibyte } from '../../../runtime/config/fields.ts';
import { cgroupLimitBytes } from '../../../runtime/config/machine-memory.ts';

const limitOf = (groups: string, files: Record<string, string>): number =>
  cgroupLimitBytes((path) =>
    path === '/proc/self/cgroup' ? groups : (files[path.replace('/sys/fs/cgroup/', '')] ?? ''),
  );

void test('the lowest limit of a cgroup and its parents counts', () => {
  assert.equal(limitOf('0::/a/b\n', { 'a/b/memory.max': 'max\n', 'a/memory.max': '500\n' }), 500);
  assert.equal(limitOf('0::/a\n', { 'a/memory.max': '500\n', 'a/memory.high': '400\n' }), 400);
  assert.equal(limitOf('0::/\n', { 'memory.max': '300\n' }), 300);
  const v1 = '5:cpu:/other\n4:memory:/a/b\n0::/\n';
  assert.equal(
    limitOf(v1, { 'memory/a/memory.limit_in_bytes': '200\n', 'memory/other/memory.limit_in_bytes': '1\n' }),
    200,
  );
  assert.equal(limitOf(v1, { 'memory/memory.limit_in_bytes': '100\n' }), 100);
  assert.equal(limitOf('', {}), Number.POSITIVE_INFINITY);
});

function threadsAndBufferMib(memoryMib: number, ...sets: string[]): number[] {
  const machine = { hostname: 'mail.example.org', cores: 16, memoryBytes: memoryMib * mebibyte };
  const { smtp, limits } = configSchema.load({ machine, sets }).config;
  return [smtp.threads, limits.dataBufferBytesMax / mebibyte];
}

void test('SMTP threads and buffers follow the memory, and the largest message always fits', () => {
  assert.deepEqual(threadsAndBufferMib(64), [1, 70]);
  assert.deepEqual(threadsAndBufferMib(512), [1, 70]);
  assert.deepEqual(threadsAndBufferMib(2 ** 22), [8, 256]);
  assert.deepEqual(threadsAndBufferMib(65_536, 'limits.memoryBytes=1G'), [2, 70]);
  assert.deepEqual(threadsAndBufferMib(512, 'limits.messageBytesMax=100MB'), [1, 200]);
  assert.deepEqual(threadsAndBufferMib(512, 'limits.messageBytesMax=300MB'), [1, 300]);
  assert.deepEqual(threadsAndBufferMib(12_288), [8, 128]);
});

void test('keys that are set override the sizing', () => {
  assert.deepEqual(threadsAndBufferMib(512, 'smtp.threads=8', 'limits.dataBufferBytesMax=256MB'), [8, 256]);
});

void test('caches have their full size unless a node has set a low limit', () => {
  assert.equal(scaledToMemory(56), 56);
  const sizes = [128, 512, 1_024, 2_048, Number.POSITIVE_INFINITY].map((mib) => {
    setMemoryLimit(mib * mebibyte);
    return scaledToMemory(56);
  });
  assert.deepEqual(sizes, [7, 8, 24, 56, 56]);
});

function imapAndHttpMib(memoryMib: number, ...sets: string[]): number[] {
  const machine = { hostname: 'mail.example.org', cores: 16, memoryBytes: memoryMib * mebibyte };
  const { config, sources } = configSchema.load({ machine, sets: ['imap.listen=127.0.0.1:1143', ...sets] });
  setMemoryLimit(config.limits.memoryBytes);
  const facts = { config, certificate: () => null as never, dataPath: '', version: '', tablesUrl: '' };
  const specs = edgeSpecs({ ...facts, isBufferSet: sources.has('limits.dataBufferBytesMax') });
  const limitsOf = (thread: string) =>
    (specs.find(({ name }) => name === thread)!.config() as { limits: Record<string, number> }).limits;
  return [limitsOf('imap')['uploadBytesMax']! / mebibyte, limitsOf('http')['requestBytesMax']! / mebibyte];
}

void test('IMAP and HTTP have room for their largest uploads on every machine, unless the key is set', (t) => {
  t.after(() => setMemoryLimit(Number.POSITIVE_INFINITY));
  for (const mib of [128, 512, 1_024]) assert.deepEqual(imapAndHttpMib(mib), [128, 256]);
  for (const mib of [2_048, 4_096, 65_536]) assert.deepEqual(imapAndHttpMib(mib), [256, 256]);
  assert.deepEqual(imapAndHttpMib(512, 'limits.messageBytesMax=300MB'), [300, 300]);
  assert.deepEqual(imapAndHttpMib(512, 'limits.dataBufferBytesMax=70MB'), [70, 70]);
});
