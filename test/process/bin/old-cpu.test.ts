/** Without SSE4.1, V8 has no WebAssembly SIMD. `install.network.test.ts` also runs the native modules on such a CPU. */
// Tier: long
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { compiled } from '../../../actors/mail/line-ends.ts';
import { tempDir } from '../../support/process-place.ts';
import { root } from './launch.ts';
import { assertRoundTrip } from './round-trip.ts';

const withoutSse41 = '--no-enable-sse4-1';
const needsX64 = process.arch === 'x64' ? {} : { skip: 'needs an x64 CPU' };

void test('old CPU: a node takes and returns a message without WebAssembly SIMD', needsX64, async (t) => {
  const probe = `WebAssembly.validate(Buffer.from('${compiled}', 'base64'))`;
  assert.equal(execFileSync(process.execPath, [withoutSse41, '--print', probe]).toString(), 'false\n');
  const command = [process.execPath, withoutSse41, join(root, 'bin/ringpost.mjs')] as const;
  await assertRoundTrip({ command, options: { cwd: tempDir(t) } });
});
