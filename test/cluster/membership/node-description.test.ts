import assert from 'node:assert/strict';
import { test } from 'node:test';
import { aboutNode } from '../../../cluster/membership/node-description.ts';
import { configSchema } from '../../../app/config.ts';

void test('a node whose machine gets another address says the new one, also while it runs', () => {
  const machine = { hostname: 'mail.example.org', cores: 4 };
  let address = '192.0.2.7';
  const aboutOf = (...sets: string[]) =>
    aboutNode(configSchema.load({ machine, sets }).config, { version: '1', features: [] }, () => address);
  const [all, one] = [aboutOf('mesh.listen=:2580'), aboutOf('mesh.listen=192.0.2.1:2580')];
  assert.deepEqual([all.address, one.address], ['192.0.2.7:2580', '192.0.2.1:2580']);
  address = '198.51.100.3';
  assert.deepEqual([all.address, one.address], ['198.51.100.3:2580', '192.0.2.1:2580']);
  assert.equal(aboutOf('mesh.listen=off').address, '');
});
