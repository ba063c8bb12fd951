import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sesQuotas } from '../../../../actors/tracking/ses-resources/protocol.ts';
import { sesResourcesKind } from '../../../../actors/tracking/ses-resources/ses-resources.ts';
import { ActorBench } from '../../../support/actor-bench.ts';

const options = { isSendingEnabled: true, pool: null, suppressedReasons: null, hasReputationMetrics: false, tags: [] };
const template = (name: string) => ({ kind: 'putTemplate', mode: 'create', name, content: { text: name } }) as const;

void test('a template that is created again has a new version, so no cache keeps the old content', () => {
  const bench = new ActorBench(sesResourcesKind);
  bench.ask(template('a'));
  const { version } = bench.query({ kind: 'template', name: 'a', knownVersion: null });
  assert.equal(bench.query({ kind: 'template', name: 'a', knownVersion: version }).content, null);
  bench.ask({ kind: 'deleteTemplate', name: 'a' });
  bench.ask({ ...template('a'), content: { text: 'new' } });
  assert.deepEqual(bench.query({ kind: 'template', name: 'a', knownVersion: version }).content, { text: 'new' });
});

void test('a configuration set has a limited number of event destinations', () => {
  const bench = new ActorBench(sesResourcesKind);
  bench.ask({ kind: 'createConfigurationSet', name: 'set', options });
  const add = (name: string) => {
    const destination = { name, isEnabled: true, eventTypes: ['SEND'], topicArn: 'arn:aws:sns:r:1:t' };
    return bench.ask({ kind: 'putDestination', mode: 'create', configurationSet: 'set', destination });
  };
  for (let count = 0; count < sesQuotas.destinationsPerSet; count++) add(`d${count}`);
  assert.throws(() => add('d0'), { code: 'sesAlreadyExists' });
  assert.throws(() => add('more'), { code: 'sesLimitExceeded' });
  bench.ask({ kind: 'deleteDestination', configurationSet: 'set', name: 'd0' });
  add('more');
});

void test('a full quota refuses one more until one is deleted, and erase removes all in bounded turns', () => {
  const bench = new ActorBench(sesResourcesKind, { rowsPerTurn: 1_000 });
  const add = (name: string) =>
    bench.ask({ kind: 'createIdentity', identity: { name, configurationSet: null, tags: [] } });
  for (let count = 0; count < sesQuotas.identities; count++) add(`d${count}.example`);
  assert.throws(() => add('more.example'), { code: 'sesLimitExceeded' });
  bench.ask({ kind: 'deleteIdentity', name: 'd0.example' });
  add('more.example');
  bench.ask(template('a'));
  bench.ask({ kind: 'createConfigurationSet', name: 'set', options });
  bench.ask({ kind: 'erase' });
  assert.deepEqual(bench.rows(), []);
});

void test('templates above their total size stay and can shrink, but cannot grow', () => {
  const bench = new ActorBench(sesResourcesKind);
  const put = (mode: 'create' | 'update', name: string, text: string) =>
    bench.ask({ ...template(name), mode, content: { text }, totalBytesMax: 6 });
  for (const name of ['first', 'second']) bench.ask(template(name));
  assert.throws(() => put('create', 'third', 'x'), { code: 'sesLimitExceeded' });
  assert.throws(() => put('update', 'first', 'longer'), { code: 'sesLimitExceeded' });
  put('update', 'first', 'four');
  bench.ask({ kind: 'deleteTemplate', name: 'second' });
  put('create', 'third', 'é');
  assert.throws(() => put('create', 'fourth', 'x'), { code: 'sesLimitExceeded' });
});
