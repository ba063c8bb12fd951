/** `ringpost ca`: how far a change of the authority is, and what it waits for. */
// Tier: heavy
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { newCa } from '../../../../cluster/identity/certificates.ts';
import { emptyDirectory, say, serveInspections } from './cli-world.ts';
import { ms, sample } from './sample-report.ts';

void test('ca status: a dead node holds a change up, and both fixes are shown', async (t) => {
  const [now, next] = [await newCa('cl1', ms('14:00:00')), await newCa('cl1', ms('14:00:01'))];
  const report = sample({ nodes: 'n1 n2 n3', dead: 'n3' });
  const map = { ...report.map!, caCertificate: now.certificate, nextCa: next.certificate };
  const nodes = map.nodes.map((node) => ({ ...node, certificate: now.certificate }));
  const data = emptyDirectory(t);
  await serveInspections(t, data, () => ({ ...report, map: { ...map, nodes } }));
  const { out } = await say(['ca', 'status', '--data', data]);
  assert.match(out, /waiting for n3, which is down: start it or.*"ringpost remove n3"$/m);
});
