/** What the details of an event offer after a room has declined it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { collectionDirectory } from '../../../../../actors/directory/collection-directory/protocol.ts';
import { jmapUser } from '../jmap-world.ts';
import { pushWorld } from '../push/push-world.ts';

void test('the free dates are not offered if a rule of the room has declined the series', async (t) => {
  const world = await pushWorld();
  t.after(() => world.stop());
  const ann = jmapUser(world.services, (await world.addUser('booker@example.org')).caller);
  const { accountId, address } = (await world.addUser('hall@example.org')).caller.facts;
  const room = { accountId, domain: 'example.org', allowsRecurring: false };
  await world.services.core.ask(collectionDirectory, { kind: 'setRoom', room }, ann.options);

  const timeZone = 'UTC';
  const fields = {
    time: { start: '2099-05-04T10:00:00', end: '2099-05-04T11:00:00', timeZone, isAllDay: false },
    repetition: { frequency: 'weekly', count: 4 },
    rooms: [{ email: address, name: '' }],
  };
  await ann.call('Event/set', { action: 'create', collectionId: 'default', uid: 'a', fields });
  const { list } = await ann.call('Event/query', { start: '2099-05-01', end: '2099-06-01', timeZone });
  const { event } = await ann.call('Event/get', { ref: list[0].ref, timeZone });
  assert.equal(event.rooms[0].answer, 'declined');
  assert.equal(event.mayBookFreeDates, false);
});
