/** A JMAP world in which a test can watch and disturb what a method reads. */
import assert from 'node:assert/strict';
import { MailboxSearch } from '../../../../../actors/user-data/search/mailbox-search.ts';
import { type JmapUser, jmapUser, jmapWorld } from '../jmap-world.ts';

export type QueryWorld = Awaited<ReturnType<typeof queryWorld>>;

/** It runs after each read, before the method has the answer. `kind` is that of the query, or `body`. */
type Watcher = (kind: string, answer: any) => unknown;

export async function queryWorld() {
  const world = await jmapWorld();
  let current: Watcher | undefined;
  const core = new Proxy(world.core, {
    get:
      (target: any, name) =>
      (...args: any[]) => {
        if (name !== 'query' && name !== 'readBody') return target[name](...args);
        return target[name](...args).then(async (answer: unknown) => {
          await current?.(name === 'query' ? args[1].kind : 'body', answer);
          return answer;
        });
      },
  });
  const services = { ...world.services, core };
  let users = 0;
  return {
    ...world,
    newUser: (): Promise<JmapUser> => world.addUser(`user${++users}@example.org`),
    /** Returns the same user. The watcher replaces the previous one. */
    watched({ caller }: JmapUser, watcher?: Watcher): JmapUser {
      current = watcher;
      return jmapUser(services, caller);
    },
    stop(): Promise<void> {
      MailboxSearch.of(services).close();
      return world.stop();
    },
  };
}

interface QueryChanges {
  readonly removed: readonly string[];
  readonly added: readonly { readonly id: string; readonly index: number }[];
}

/** Updates complete results as a client does (RFC 8620 §5.6). */
export function applyChanges(old: readonly string[], { removed, added }: QueryChanges): string[] {
  const ids = old.filter((id) => !removed.includes(id));
  for (const { id, index } of added) {
    assert.ok(index <= ids.length && !ids.includes(id), `cannot add ${id} at ${index}`);
    ids.splice(index, 0, id);
  }
  return ids;
}
