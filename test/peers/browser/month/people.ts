/** The tasks of the month that concern one person. */
import { button, open, submit } from '../pages/world.ts';
import { addPerson, arrival, check, type Office, receive, type Task } from './office.ts';

async function addAlias(office: Office): Promise<void> {
  const { page } = office;
  const address = await addPerson(office, 'alma');

  await open(page, 'Accounts');
  await button(page, 'Add alias').click();
  await check(office, 'alias dialog');
  await submit(page, 'Create alias', { 'Alias address': 'press@example.org', 'Delivers to': address });
  await button(page, 'Edit press@example.org').waitFor();

  await receive(office, { to: 'press@example.org', subject: 'An interview' });
  await arrival(office, address, 'An interview');
}

export const peopleTasks: readonly Task[] = [{ name: 'alias', run: addAlias }];
