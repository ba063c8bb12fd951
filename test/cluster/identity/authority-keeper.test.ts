// Tier: heavy
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { issuerIn, splitBundle, keyHashOf } from '../../../cluster/mesh/authority-bundle.ts';
import { AuthorityKeeper } from '../../../cluster/identity/authority-keeper.ts';
import { openCa } from '../../../cluster/identity/ca-key.ts';
import { caHash, publicKeyOf } from '../../../cluster/identity/certificates.ts';
import { prepareFounding } from '../../../cluster/identity/founding.ts';
import { type Identity, readIdentity, readPendingCa } from '../../../cluster/identity/identity-files.ts';
import { join } from '../../../cluster/identity/join-client.ts';
import { ownFeatures } from '../../../cluster/membership/metadata/features.ts';
import { type ClusterMap, theCluster } from '../../../cluster/membership/metadata/protocol.ts';
import { MetadataClient } from '../../../cluster/membership/metadata-client.ts';
import { type NodeId, nodeId } from '../../../runtime/base/ids.ts';
import { systemRandom } from '../../../runtime/base/random.ts';
import { until } from '../../support/smtp-until.ts';
import { type Door, foundingOf, type IdentityWorld, identityWorld, n1, openDoor, started } from './identity-world.ts';

const n2 = nodeId('n2');
const dayMs = 24 * 3_600_000;

interface Member {
  readonly keeper: AuthorityKeeper;
  readonly commands: MetadataClient;
  identity(): Identity;
  /** One look at the map as it is. */
  look(): Promise<void>;
}

async function memberOf(of: IdentityWorld, node: NodeId): Promise<Member> {
  const commands = node === n1 ? of.commands : new MetadataClient(of.asked, node, systemRandom);
  let identity = (await readIdentity(of.place(node)))!;
  const keeper = new AuthorityKeeper({
    node,
    dataDirectory: of.place(node),
    commands,
    clock: of.clock,
    identity: () => identity,
    changed: (changed) => {
      identity = changed;
    },
    failed: assert.ifError,
  });
  return { keeper, commands, identity: () => identity, look: async () => keeper.look(await mapOf(of)) };
}

const mapOf = async (of: IdentityWorld): Promise<ClusterMap> => (await of.map())!;

/** Two nodes; the second joined through the door. */
async function twoNodes(
  t: TestContext,
): Promise<{ of: IdentityWorld; door: Door; members: readonly [Member, Member] }> {
  const of = await identityWorld(t);
  const door = await openDoor(t, of);
  await started(of, n1, ownFeatures);
  await join(door.options('n2', await door.token()));
  await started(of, n2, ownFeatures);
  return { of, door, members: [await memberOf(of, n1), await memberOf(of, n2)] };
}

void test('the key of the CA is in no row in clear, and each node that was let in can sign', async (t) => {
  const { of, members } = await twoNodes(t);
  for (const { commands, identity } of members) {
    const { key, sealed } = await openCa(commands, identity().key);
    assert.match(key, /BEGIN PRIVATE KEY/);
    assert.equal(sealed.isClear, false);
    assert.deepEqual(sealed.sealedFor, ['n1', 'n2']);
  }
  assert.equal((await mapOf(of)).formerCa, undefined);
});

void test('a key that was kept in clear, as before, is sealed once all nodes can read it so', async (t) => {
  const of = await identityWorld(t);
  const place = foundingOf(of);
  const { key, certificate } = await prepareFounding(place);
  const ca = await readPendingCa(of.founderDirectory);
  const node = { id: n1, address: '', zone: '', host: '', keyHash: keyHashOf(publicKeyOf(key)), certificate };
  const { clusterId, shardCount, replicas } = place;
  const about = { clusterId, shardCount, replicas, caCertificate: ca!.certificate!, caKey: ca!.key, node };
  await of.commands.ask(theCluster, { kind: 'found', ...about });
  const member = await memberOf(of, n1);
  await started(of, n1);
  await member.look();
  assert.equal((await openCa(of.commands, key)).sealed.isClear, true, 'an older node would not know what to do');
  await started(of, n1, ownFeatures);
  await member.look();
  const opened = await openCa(of.commands, key);
  assert.deepEqual([opened.sealed.isClear, opened.key], [false, ca!.key]);
  assert.notEqual(opened.sealed.key, ca!.key);
});

void test('another authority takes the place of the first: no step is taken before each node has done the one before', async (t) => {
  const { of, members } = await twoNodes(t);
  const [first, second] = members;
  const old = (await mapOf(of)).caCertificate;
  await first.keeper.change(await mapOf(of));
  // Begun again, or by another node, it is the same change.
  await second.keeper.change(await mapOf(of));
  const { nextCa } = await mapOf(of);
  assert.ok(nextCa);
  await first.look();
  await first.look();
  assert.equal((await mapOf(of)).caCertificate, old, 'n2 does not trust the new one yet');
  assert.deepEqual(splitBundle(first.identity().caCertificate).map(caHash), [old, nextCa].map(caHash));
  await second.look();
  assert.equal((await mapOf(of)).caCertificate, nextCa);
  await second.look();
  await second.look();
  assert.equal((await mapOf(of)).formerCa, old, 'n1 shows a certificate of the old one');
  // A token pins what the door of that node shows: its first.
  assert.equal(caHash(second.identity().caCertificate), caHash(nextCa));
  assert.equal(caHash(first.identity().caCertificate), caHash(old));
  await first.look();
  await first.look();
  assert.equal((await mapOf(of)).formerCa, undefined);
  for (const member of members) {
    await member.look();
    assert.deepEqual(splitBundle(member.identity().caCertificate).map(caHash), [caHash(nextCa)]);
    assert.ok(issuerIn([nextCa], member.identity().certificate));
    assert.match((await openCa(member.commands, member.identity().key)).key, /BEGIN PRIVATE KEY/);
  }
  assert.deepEqual(await readIdentity(of.place('n2')), second.identity());
});

void test('who has the key of a node that was taken out can sign nothing once the authority has changed', async (t) => {
  const { of, members } = await twoNodes(t);
  const [first, second] = members;
  await of.commands.ask(theCluster, { kind: 'remove', node: n2 });
  assert.match((await openCa(second.commands, second.identity().key)).key, /BEGIN PRIVATE KEY/, 'not yet');
  const old = (await mapOf(of)).caCertificate;
  await first.keeper.change(await mapOf(of));
  for (let i = 0; i < 5; i++) await first.look();
  const { caCertificate, nextCa, formerCa } = await mapOf(of);
  assert.notEqual(caCertificate, old);
  assert.deepEqual([nextCa, formerCa], [undefined, undefined]);
  await assert.rejects(openCa(second.commands, second.identity().key), { code: 'caKeyNotHere' });
  assert.equal(issuerIn(splitBundle(first.identity().caCertificate), second.identity().certificate), null);
});

void test('a node that comes back in the midst of a change does its part at once: others wait for it', async (t) => {
  const { of, members } = await twoNodes(t);
  const [first, second] = members;
  await first.keeper.change(await mapOf(of));
  second.keeper.mapChanged(await mapOf(of));
  second.keeper.start();
  t.after(() => second.keeper.stop());
  of.clock.advance(1);
  await until(() => splitBundle(second.identity().caCertificate).length === 2, 'it trusts both');
});

void test('a node that forgot the newest map in a crash goes on trusting what it said that it trusts', async (t) => {
  const { of, members } = await twoNodes(t);
  const [first, second] = members;
  const forgottenBack = await mapOf(of);
  await first.keeper.change(forgottenBack);
  await second.look();
  await first.look();
  const { caCertificate } = await mapOf(of);
  assert.notEqual(caCertificate, forgottenBack.caCertificate, 'all others may show certificates of the new one now');
  await second.keeper.look(forgottenBack);
  assert.ok(splitBundle(second.identity().caCertificate).map(caHash).includes(caHash(caCertificate)));
  assert.deepEqual(await readIdentity(of.place('n2')), second.identity());
});

void test('whoever joins while the authority is changed trusts both, and the change waits for him', async (t) => {
  const { of, door, members } = await twoNodes(t);
  const [first, second] = members;
  await first.keeper.change(await mapOf(of));
  await join(door.options('n3', await door.token()));
  const third = await memberOf(of, nodeId('n3'));
  assert.equal(splitBundle(third.identity().caCertificate).length, 2);
  for (const { look } of [first, second]) await look();
  assert.equal((await mapOf(of)).formerCa, undefined);
  await third.look();
  assert.ok((await mapOf(of)).formerCa);
  // The key of the new one was sealed before he came.
  await first.look();
  await third.look();
  assert.match((await openCa(third.commands, third.identity().key)).key, /BEGIN PRIVATE KEY/);
});

void test('a certificate that ends is renewed by a look, and by the authority of now', async (t) => {
  const { of, members } = await twoNodes(t);
  const before = members[1].identity().certificate;
  await members[1].look();
  assert.equal(members[1].identity().certificate, before);
  of.clock.jump(551 * dayMs);
  await members[1].look();
  assert.notEqual(members[1].identity().certificate, before);
  assert.equal((await mapOf(of)).nodes[1]?.certificate, members[1].identity().certificate);
});

void test('while a node is too old for it, the authority stays, and the refusal names the node', async (t) => {
  const of = await identityWorld(t);
  const door = await openDoor(t, of);
  await join(door.options('n2', await door.token()));
  await started(of, n2);
  await started(of, n1, ownFeatures);
  const first = await memberOf(of, n1);
  const change = async () => first.keeper.change(await mapOf(of));
  await assert.rejects(change, { code: 'featureOff', message: /n2/ });
  await started(of, n2, ownFeatures);
  await change();
  assert.ok((await mapOf(of)).nextCa);
});
