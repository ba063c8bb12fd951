/** Runs CalDAV requests as one user, without HTTP. */
import type { NodeContext } from '../../../../../actors/admin/endpoints/invoke.ts';
import { methods } from '../../../../../actors/edge/dav/methods.ts';
import { DavError } from '../../../../../actors/edge/dav/request.ts';
import type { AccountFacts } from '../../../../../actors/directory/account/protocol.ts';
import { collectionsOf } from '../../../../../actors/user-data/collections/protocol.ts';
import { fallback, refused } from '../../../../../runtime/base/errors.ts';
import type { Client } from './clients.ts';
import { type Component, parse, write } from './icalendar.ts';

export interface Copy {
  /** The calendar and the name. */
  readonly path: string;
  readonly calendar: Component;
  readonly etag: string;
  readonly scheduleTag: string | undefined;
}

type Headers = Readonly<Record<string, string>>;

export class CalDav {
  readonly #context;
  readonly #user: AccountFacts;
  readonly #client: Client | undefined;

  constructor(context: NodeContext, user: AccountFacts, client?: Client) {
    this.#context = { ...context, options: { principal: { kind: 'account', id: user.accountId } } } as const;
    this.#user = user;
    this.#client = client;
  }

  async find(uid: string): Promise<Copy | null> {
    const { core, options } = this.#context;
    const query = { kind: 'byUid', viewer: 'owner', type: 'calendar', uid } as const;
    const found = await core.query(collectionsOf(this.#user.mailboxId), query, options);
    const own = found.find(({ collection }) => collection.name !== 'inbox');
    if (own === undefined) return null;
    return await this.#get(`${own.collection.name}/${own.item.name}`).catch(fallback(null, 'status404'));
  }

  /** Returns the items of all calendars, and of the scheduling inbox. */
  async all(): Promise<Copy[]> {
    const { core, options } = this.#context;
    const actor = collectionsOf(this.#user.mailboxId);
    const { collections } = await core.query(actor, { kind: 'home', viewer: 'owner' }, options);
    const copies: Copy[] = [];
    for (const { type, name } of collections.filter((each) => each.type === 'calendar' && each.itemCount > 0)) {
      const list = { kind: 'list', viewer: 'owner', collection: { type, name }, after: null, withText: false } as const;
      for (const item of (await core.query(actor, list, options)).items)
        copies.push(await this.#get(`${name}/${item.name}`));
    }
    return copies;
  }

  async create(path: string, calendar: Component): Promise<void> {
    await this.send('PUT', path, { 'if-none-match': '*' }, write(calendar));
  }

  /** Null deletes it. */
  async replace({ path, etag, scheduleTag }: Copy, calendar: Component | null): Promise<void> {
    const condition =
      this.#client?.usesScheduleTag && scheduleTag ? { 'if-schedule-tag-match': scheduleTag } : { 'if-match': etag };
    await this.send(calendar ? 'PUT' : 'DELETE', path, condition, calendar ? write(calendar) : '');
  }

  async send(method: string, path: string, given: Headers = {}, text = '') {
    const headers: Headers = { 'content-type': 'text/calendar', 'user-agent': this.#client?.userAgent ?? '', ...given };
    try {
      return await methods.get(method)!.run({
        context: this.#context,
        user: this.#user,
        caller: { via: 'dav', credentialId: 'model', clientAddress: '127.0.0.1' },
        path: `/dav/calendars/${this.#user.mailboxId}/${path}`,
        body: Buffer.from(text),
        header: (name) => headers[name],
        pause: async () => undefined,
        compute: async (step) => step(),
      });
    } catch (error) {
      throw error instanceof DavError ? refused(`status${error.status}`, error.message) : error;
    }
  }

  async #get(path: string): Promise<Copy> {
    const { body, headers = {} } = await this.send('GET', path);
    return { path, calendar: parse(body as string), etag: headers['etag']!, scheduleTag: headers['schedule-tag'] };
  }
}
