import assert from 'node:assert/strict';
import { test } from 'node:test';
import { auditEntry } from '../../../../actors/operations/audit/log-line.ts';
import { redactDetails, redacted } from '../../../../actors/operations/audit/redact.ts';
import { settingCatalogue } from '../../../../app/catalogues.ts';

void test('text is redacted unless its field is known to be harmless', () => {
  const args = {
    address: 'ann@example.org',
    enabled: true,
    quotaBytes: 5,
    newField: 'x',
    nested: [{ name: 'a', other: 'b' }],
  };
  assert.deepEqual(redactDetails(args), { ...args, newField: redacted, nested: [{ name: 'a', other: redacted }] });
  assert.deepEqual(redactDetails({ code: 123_456, password: { name: 'x' } }), { code: redacted, password: redacted });
});

void test('a declared field is shown at any depth, unless it is named like a secret', () => {
  const args = { colour: 'red', rooms: [{ colour: 'blue', note: 'private' }], password: 'x', value: 'x' };
  assert.deepEqual(redactDetails(args, settingCatalogue, ['colour', 'password', 'value']), {
    colour: 'red',
    rooms: [{ colour: 'blue', note: redacted }],
    password: redacted,
    value: redacted,
  });
  assert.equal(redactDetails(args)['colour'], redacted);
});

void test('the value of a setting is kept only if the setting is known and not secret', () => {
  const valueOf = (key: unknown, value: unknown) => redactDetails({ key, value }, settingCatalogue)['value'];
  assert.equal(redactDetails({ key: 'relay', value: 'a.test:25' })['value'], redacted, 'without the catalogue');
  assert.equal(valueOf('audit.keep', '30d'), '30d');
  for (const key of ['relay.password', 'relay.pasword', 7, undefined]) {
    for (const value of ['x', 1234, { name: 'x' }]) assert.equal(valueOf(key, value), redacted);
  }
});

void test('a credential that was pasted into a harmless field is removed', () => {
  const pasted = [
    `rp_${'a'.repeat(26)}_${'b'.repeat(26)}_CANARY`,
    'eyJhbGciOiJSUzI1NiJ9.CANARY.signature',
    'https://user:CANARY@example.net/CANARY?key=CANARY',
    'user:CANARY@relay.example.net:587',
  ];
  for (const id of pasted) assert.doesNotMatch(JSON.stringify(redactDetails({ id })), /CANARY/);
});

void test('the largest arguments still give a complete log line', () => {
  const long = Array.from({ length: 1_000 }, () => '"'.repeat(5_000));
  const args = { to: long, add: long.slice(0, 3), name: long[0], label: long[0], accounts: [{ to: long }] };
  const actor = {
    kind: 'local',
    name: 'local',
    roles: [],
    via: 'socket',
    credentialId: null,
    clientAddress: null,
  } as const;
  const details = redactDetails(args);
  const record = {
    id: 'i',
    atMs: 0,
    actor,
    action: 'send',
    target: null,
    domains: [],
    details,
    errorCode: null,
    count: 1,
  };
  const line = auditEntry({ ...record, outcome: 'ok' }, 'n1', 0).record;
  assert.equal(details['to'], '[1000 items]');
  assert.deepEqual(JSON.parse(String(line['details'])), details);
});
