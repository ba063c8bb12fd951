import assert from 'node:assert/strict';
import { test } from 'node:test';
import { badConfigValue } from '../../../runtime/config/codes.ts';
import { count, flag } from '../../../runtime/config/fields.ts';
import { schemaOfParts } from '../../../runtime/config/load.ts';
import { configPart } from '../../../runtime/config/schema.ts';

const size = configPart({
  keys: ({ cores }) => ({ pool: { size: count({ default: cores, min: 1, max: 9, does: 'Size.' }) } }),
  check({ pool }) {
    if (pool.size === 7) throw badConfigValue('Not seven.');
  },
  warnings: ({ pool }) => (pool.size === 9 ? ['Large.'] : []),
});
const sharing = configPart({ keys: () => ({ pool: { isShared: flag({ default: 'false', does: 'Sharing.' }) } }) });
const machine = { hostname: 'mail.example.org', cores: 3 };

void test('parts share a section, and keys keep the order of the parts', () => {
  const schema = schemaOfParts([sharing, size]);
  assert.deepEqual(
    schema.keys(machine).map(({ key }) => key),
    ['pool.isShared', 'pool.size'],
  );
  const { config } = schema.load({ machine, env: { RINGPOST_POOL_IS_SHARED: 'yes' } });
  assert.deepEqual(config, { pool: { isShared: true, size: 3 } });
});

void test('each part checks its own values and warns about them', () => {
  const schema = schemaOfParts([sharing, size]);
  assert.throws(() => schema.load({ machine, sets: ['pool.size=7'] }), { code: 'badConfigValue' });
  assert.deepEqual(schema.load({ machine, sets: ['pool.size=9'] }).warnings, ['Large.']);
});

void test('two parts cannot declare the same key', () => {
  assert.throws(() => schemaOfParts([size, size]).keys(machine), /declared once/);
});
