import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { packageHomes, xmlHome } from './package-homes.ts';
import { plant } from './plant.ts';

void test('rule: a package away from home, one without a home and a test package in a source are found', () => {
  const found = plant(packageHomes, {
    'runtime/actor/a.ts': "import { pack } from 'msgpackr';",
    'actors/mail/a.ts': "import leftPad from '@scope/left-pad/inner.js';",
    'cluster/raft/a.ts': "import fc from 'fast-check';",
    'test/a.test.ts': "import 'unheard-of';",
  });
  deepEqual(found, [
    'runtime/actor/a.ts:1 imports msgpackr, which is allowed only in runtime/codec/codec.ts',
    'actors/mail/a.ts:1 imports @scope/left-pad, which is not in the table',
    'cluster/raft/a.ts:1 imports fast-check, which is allowed only in test/',
    'test/a.test.ts:1 imports unheard-of, which is not in the table',
  ]);
});

void test('rule: a package at home is fine, and tests may use all that have one', () => {
  const found = plant(packageHomes, {
    'runtime/store/lmdb-store.ts': "import { open } from 'lmdb';\nimport { join } from 'node:path';",
    'test/a.test.ts': "import { open } from 'lmdb';\nimport fc from 'fast-check';",
  });
  deepEqual(found, []);
});

void test('rule: XML that is written or matched outside runtime/xml is found', () => {
  const source = 'const head = "<?xml";\nconst code = /<Code>(.*)<\\/Code>/;';
  deepEqual(plant(xmlHome, { 'actors/mail/a.ts': source, 'runtime/xml/a.ts': source }), [
    'actors/mail/a.ts:1 contains <?xml',
    'actors/mail/a.ts:2 contains <\\/Code>',
  ]);
});
