/** A released node that leads the metadata shard accepts the level of a new node. Once the level is on, the release is refused. */
// Tier: long
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { isOn } from '../../cluster/membership/metadata/features.ts';
import type { ClusterMap } from '../../cluster/membership/metadata/protocol.ts';
import { until } from '../../drill/harness/wait.ts';
import { releaseLevels } from '../../runtime/node/feature-flags.ts';
import { onlyInLongRun } from '../support/long-run.ts';
import { currentProgram, isAtLeast, isLatest, type Release, releasedProgram, releases } from './releases.ts';
import { startSite } from './site.ts';
import { features as mailFeatures } from '../../app/kinds.ts';

const waitMsMax = 120_000;
const level = releaseLevels.at(-1)!;

async function raiseLevel(t: TestContext, release: Release): Promise<void> {
  const { commit } = release;
  const { cluster } = await startSite(t, commit, 3, { formed: 1 });
  const [founder, joiner, late] = [cluster.node('n1'), cluster.node('n2'), cluster.node('n3')];
  const map = async (): Promise<ClusterMap | null> => (await founder.report())?.map ?? null;
  const announced = async (): Promise<readonly string[] | undefined> =>
    (await map())?.nodes.find(({ id }) => id === joiner.id)?.started?.features;

  joiner.program = currentProgram;
  await cluster.join(joiner, founder);
  await until('the start of the new node is recorded', async () => (await announced()) !== undefined, waitMsMax);
  assert.deepEqual(await announced(), mailFeatures.toSorted());
  for (const each of releaseLevels) assert.equal(isOn(await map(), each), isAtLeast(release, each), each);
  const released = (await map())?.features ?? assert.fail('the release has no features');

  founder.program = currentProgram;
  await founder.restart();
  await until('the level is on', async () => isOn(await map(), level), waitMsMax);
  for (const each of releaseLevels) assert.ok(isOn(await map(), each), each);
  const on = (await map())?.features;
  assert.deepEqual(
    released.filter((name) => !name.startsWith('level-') && !on?.includes(name)),
    [],
  );
  await cluster.waitServed({ through: [founder, joiner] });
  await assert.rejects(cluster.join(late, founder), /lacks features .*level-/);

  await founder.terminate();
  founder.program = releasedProgram(commit);
  await founder.spawn();
  await until('the release ends', () => founder.life.exit !== undefined, waitMsMax);
  assert.match(founder.life.lastWords, /featureMissing|dataTooNew/);

  // The refused start has done no harm.
  founder.program = currentProgram;
  await founder.start();
  await cluster.waitServed({ through: [founder, joiner] });
}

for (const release of releases) {
  const { commit } = release;
  const name = `${commit.slice(0, 7)} admits a new node, and is refused once the release level is on`;
  void test(name, isLatest(commit) ? {} : onlyInLongRun, (t) => raiseLevel(t, release));
}
