/** The listeners that `join --cluster-defaults` saves for those of a member. */
// Tier: heavy
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { JoinOrder } from '../../../../cluster/admin/cli/forming.ts';
import { saveListeners, withDefaults } from '../../../../cluster/admin/cli/join-defaults.ts';
import { sharedListenersOf } from '../../../../actors/base/config/shared-listeners.ts';
import { systemClock as clock } from '../../../../runtime/base/clock.ts';
import { systemRandom as random } from '../../../../runtime/base/random.ts';
import { configSchema } from '../../../../app/config.ts';
import { tempDir } from '../../../support/process-place.ts';
import { joinDefaults } from '../../../../actors/base/config/production.ts';

function orderOf(t: TestContext, ...sets: string[]): JoinOrder {
  const sources = { withNodeFile: true, sets: [`data=${tempDir(t)}`, ...sets] };
  const asked = { address: '192.0.2.1:2580', token: '', role: 'full', version: '0', features: [] } as const;
  return { ...asked, configSchema, joinDefaults, sources, node: null, clock, random };
}

void test('the node is named after its host, and a host name is required', (t) => {
  const order = withDefaults(orderOf(t, 'hostname=mx2.example.org'));
  assert.equal(order.node, 'mx2');
  assert.equal(configSchema.load(order.sources).config.mesh.listen[0]?.host, '::');
  assert.equal(withDefaults(orderOf(t, 'hostname=mx2.example.org', 'node.id=b')).node, 'b');
  assert.throws(() => withDefaults(orderOf(t)), { code: 'hostnameNeeded' });
});

void test("a member's listeners are copied, except for its own addresses and keys that are set", (t) => {
  const proxied = '[{"address":":25","proxyProtocol":true,"trusted":["10.0.0.7"]}]';
  const sets = [`smtp.listen=${proxied}`, 'imaps.listen=:993', 'imap.listen=10.0.0.5:143', 'pop3s.listen=:995'];
  const member = configSchema.load({ sets }).config;
  const order = orderOf(t, 'pop3s.listen=off');
  const { notes } = saveListeners(order, { ...sharedListenersOf(member), 'https.listen': 'new form', data: '/' });
  const { config } = configSchema.load(order.sources);
  assert.deepEqual([config.smtp.listen, config.imaps.listen], [member.smtp.listen, member.imaps.listen]);
  assert.deepEqual([config.imap.listen, config.pop3s.listen, config.https.listen], [[], [], []]);
  assert.deepEqual(
    notes.map((note) => note.split(' ')[0]),
    ['imap.listen', 'https.listen'],
  );
});

void test('a member that sends no listeners leads to the usual ports', (t) => {
  const { listeners, notes } = saveListeners(orderOf(t), undefined);
  assert.deepEqual(Object.values(listeners), [':25', ':465', ':587', ':993', ':443', ':80']);
  assert.equal(notes.length, 1);
});
