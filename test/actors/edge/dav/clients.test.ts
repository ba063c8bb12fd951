/** What particular clients need in order to keep syncing, and to plan meetings. */
// Tier: heavy
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { setShare } from '../../../../actors/user-data/collection-access/sharing.ts';
import { type DavUser, davWorld, freeBusyRequest, sampleCard, sampleEvent } from './support.ts';

const world = await davWorld();
after(() => world.stop());

const invitation = (organiser: DavUser, guest: DavUser): string =>
  sampleEvent('m', `ORGANIZER:mailto:${organiser.facts.address}`, `ATTENDEE:mailto:${guest.facts.address}`);

async function busyLines(asker: DavUser, request: string): Promise<string[]> {
  const { text } = await asker.send('POST', `${asker.calendars}outbox/`, request);
  assert.match(text, /2\.0;Success/);
  return text.match(/(?<=FBTYPE=)[^&]+/g) ?? [];
}

void test('a guest who moves a meeting lacks a privilege, so that DAVx5 continues', async () => {
  const [ann, bob] = [await world.addDavUser(), await world.addDavUser()];
  await ann.put(`${ann.calendar}m.ics`, invitation(ann, bob));
  const { url } = (await bob.propfind(bob.calendar, 1, 'd:getetag'))[1]!;
  const reply = await bob.send('PUT', url, (await bob.send('GET', url)).text.replace('T100000Z', 'T090000Z'));
  assert.equal(reply.outcome, '403 cal:allowed-attendee-scheduling-object-change d:need-privileges');
});

void test('a photo of the announced size fits, and a larger one is named as the cause', async () => {
  const ann = await world.addDavUser();
  const [book] = await ann.propfind(ann.book, 0, 'card:max-image-size');
  const cardWith = (name: string, bytes: number): string =>
    sampleCard(
      'c',
      'C',
      `${name}:${Buffer.alloc(bytes)
        .toString('base64')
        .replace(/.{74}(?=.)/g, '$&\r\n ')}`,
    );
  await ann.put(`${ann.book}c.vcf`, cardWith('PHOTO;ENCODING=b', Number(book!.values['card:max-image-size'])));

  for (const name of ['item1.PHOTO;ENCODING=b', 'NOTE']) {
    const { outcome, text } = await ann.send('PUT', `${ann.book}c.vcf`, cardWith(name, 900_000));
    assert.equal(outcome, '413 card:max-resource-size');
    assert.equal(text.includes('The photo makes'), name !== 'NOTE');
  }
});

void test("Apple's clients are told that they can search for people", async () => {
  const ann = await world.addDavUser();
  assert.match((await ann.send('OPTIONS', '/dav/')).headers.get('dav')!, /calendarserver-principal-property-search/);
});

void test('a meeting is no conflict with itself, but only for those who may edit it', async () => {
  const [ann, bob, cy] = [await world.addDavUser(), await world.addDavUser(), await world.addDavUser()];
  await ann.put(`${ann.calendar}m.ics`, invitation(ann, bob));
  const request = freeBusyRequest(ann.facts.address, bob.facts.address).replace(
    'UID:question',
    '$&\r\nX-CALENDARSERVER-MASK-UID:m',
  );
  assert.deepEqual(await busyLines(ann, request), []);
  assert.deepEqual(await busyLines(cy, request), ['BUSY:20400305T100000Z/20400305T110000Z']);

  const grant = { grantee: `account:${cy.facts.accountId}`, address: cy.facts.address, right: 'write' } as const;
  await setShare(ann.context, ann.facts, { type: 'calendar', name: 'default' }, grant);
  assert.deepEqual(await busyLines(cy, request), []);
});
