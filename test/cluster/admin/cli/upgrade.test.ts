// Tier: heavy
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { judgeUpgrade, type OtherNode, type ProgramFacts } from '../../../../cluster/admin/cli/upgrade.ts';
import { featuresOfProgram } from '../../../../cluster/membership/metadata/features.ts';
import { dataFormatVersion } from '../../../../runtime/store/data-directory.ts';

const own: ProgramFacts = { version: '3.0.0', protocol: [2, 3], features: ['a', 'b'] };
const other = (facts: Partial<OtherNode> = {}): OtherNode => ({ ...own, id: 'n2', version: '2.0.0', ...facts });
const judge = (others: readonly OtherNode[] | null, features: readonly string[] = [], program = own) =>
  judgeUpgrade(program, { dataFormat: dataFormatVersion, features, others });

void test('what is switched on by the last node is no reason against it, and is told', () => {
  const { refusals, changes } = judge([other({ features: ['a'] })], ['a']);
  assert.deepEqual(refusals, []);
  assert.match(changes.join(), /once all nodes support them: b;/);
  assert.deepEqual(judge([other()], ['a', 'b']), { refusals: [], changes: [] });
  assert.deepEqual(judge(null, ['a', 'b']), { refusals: [], changes: [] });
});

void test('a change of the data format is announced', () => {
  const place = { dataFormat: dataFormatVersion - 1, features: ['a'], others: [] };
  assert.match(judgeUpgrade(own, place).changes.join(), /previous version cannot read the data once all nodes are/);
});

void test('an upgraded node that has stored no compressed body, such as a witness, has no change ahead', () => {
  assert.deepEqual(judgeUpgrade(own, { dataFormat: 3, features: own.features, others: [] }).changes, []);
  assert.match(judgeUpgrade(own, { dataFormat: 2, features: own.features, others: [] }).changes.join(), /from 2/);
});

void test('a downgrade below what the cluster does is refused, and so are nodes that have no wire in common', () => {
  assert.match(judge([], ['a', 'c']).refusals.join(), /lacks features .*\(c\)\. Fix: use the version/);
  assert.match(
    judge([other({ protocol: [1, 1] })]).refusals.join(),
    /n2 runs version 2.0.0, which is too old .* an intermediate version/,
  );
  assert.match(judge([other({ protocol: [4, 4] })]).refusals.join(), /n2 runs version 2.0.0, which is too new/);
});

void test('rows of a new version are a feature by themselves, and a node that could not read them a reason against it', () => {
  const before = featuresOfProgram([{ kind: 'mailbox', rowVersion: 1 }]);
  const after = featuresOfProgram([{ kind: 'mailbox', rowVersion: 3 }]);
  assert.deepEqual(
    after.filter((name) => !before.includes(name)),
    ['mailbox.2', 'mailbox.3'],
  );
  const program = { ...own, features: after };
  assert.match(judge([other({ features: before })], before, program).refusals.join(), /n2 .*mailbox\.2, mailbox\.3\)/);
  assert.deepEqual(judge([other({ features: after })], after, program).refusals, []);
});
