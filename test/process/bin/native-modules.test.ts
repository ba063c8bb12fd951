/**
 * A new build of a native module can need instructions that cheap machines lack, such as those with the default CPU type of QEMU.
 * The long run of `install.network.test.ts` starts a whole node on such a CPU.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { requiresTool } from '../../../drill/harness/tools.ts';
import { tempDir } from '../../support/process-place.ts';
import { root } from './launch.ts';

const needsEmulator = process.arch === 'x64' ? requiresTool('qemu-x86_64') : { skip: 'needs an x64 CPU' };

const program = `
  const load = require('node:module').createRequire(${JSON.stringify(`${root}/`)});
  const argon2 = load('@node-rs/argon2');
  console.log(argon2.verifySync(argon2.hashSync('a password', { memoryCost: 64 }), 'a password'));
  console.log(load('@node-rs/crc32').crc32(Buffer.alloc(4096)) === zlib.crc32(Buffer.alloc(4096)));`;

void test('password hashes and checksums work on a CPU without SSE4.1', needsEmulator, (t) => {
  const words = ['-cpu', 'qemu64', process.execPath, '--eval', program];

  // The emulator writes a core file into the working directory.
  const { stdout, stderr } = spawnSync('qemu-x86_64', words, { cwd: tempDir(t), encoding: 'utf8' });

  assert.equal(stdout, 'true\ntrue\n', stderr);
});
