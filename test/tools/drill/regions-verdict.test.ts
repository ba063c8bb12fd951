// Tier: long
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compare, Ledger } from '../../../drill/harness/ledger.ts';
import { parseRegionOptions } from '../../../drill/regions/options.ts';
import { type ClusterResult, failuresOf } from '../../../drill/regions/verdict.ts';

const mail = { ...compare(new Ledger(), new Map()), otherFaults: [] };
const cut = (serviceMs: number | null) => ({ cuts: [{ region: 'east', serviceMs, recoveredMs: 9_000 }] });

function failures(changes: Partial<ClusterResult>, isStrict = false): string[] {
  const cluster = { layout: 'three', nodesPerRegion: 1, cuts: [], destroyed: null, rebuiltMs: null, mail, ...changes };
  return failuresOf({ seed: 1, roundTripMs: 80, isStrict, clusters: [cluster], standby: null });
}

void test('the region drill fails on lost mail, and if service does not return', () => {
  const destroyed = { region: 'east', durability: 'regions', isSudden: true, isPromoted: false, serviceMs: null };
  assert.deepEqual(failures(cut(1_000)), []);
  assert.deepEqual(failures({ mail: { ...mail, lost: 1, faults: ['lost: 7'] } }), ['three: lost: 7']);
  assert.deepEqual(failures({ mail: { ...mail, otherFaults: ['wrong bytes'] } }), ['three: wrong bytes']);
  assert.equal(failures(cut(null)).length, 1);
  assert.equal(failures({ destroyed }).length, 1);
});

void test('a failover of more than 5 s fails the region drill only with --strict', () => {
  assert.equal(failures(cut(5_001)).length, 0);
  assert.equal(failures(cut(5_000), true).length, 0);
  assert.equal(failures(cut(5_001), true).length, 1);
});

void test('the region drill refuses options that it would otherwise ignore', () => {
  assert.throws(() => parseRegionOptions(['--matrix', '--layout', 'three'], 1), /cannot be combined/);
  assert.throws(() => parseRegionOptions(['--steps', 'cut,rebuild'], 1), /needs destroy/);
  assert.throws(() => parseRegionOptions(['--layout', 'four'], 1), /accepts witness, three, not "four"/);
});
