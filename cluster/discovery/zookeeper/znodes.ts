/** The operations on znodes that discovery needs, and the translation of ZooKeeper's error codes. */
import { registryBadResponse, registryDenied } from '../codes.ts';
import type { Session } from './session.ts';
import { bool, int, sized } from './wire.ts';

export interface Znode {
  readonly data: string;
  /** The session of an ephemeral znode, or 0. */
  readonly owner: bigint;
}

const types = { create: 1, delete: 2, getData: 4, getChildren: 8, multi: 14, error: -1 } as const;
const errors = { none: 0, noNode: -101, noAuth: -102, nodeExists: -110 } as const;
const errorTexts: ReadonlyMap<number, string> = new Map([
  [-108, 'its parent is an ephemeral znode'],
  [-111, 'it has children'],
  [-112, 'the session has expired'],
  [-125, 'a quota is exceeded'],
]);
/** The server accepts only sessions that have authenticated with one of the schemes that it enforces. */
const authenticationRequired = -124;

const modes = { persistent: 0, ephemeral: 1 } as const;
const anyVersion = int(-1);
const noWatch = bool(false);
/** In a Stat, two transaction IDs, two times and three versions precede the owner. */
const ownerOffset = 4 * 8 + 3 * 4;

const permissions = { read: 1, all: 31 } as const;
const forEveryone = (granted: number): Buffer[] => [int(granted), sized('world'), sized('anyone')];
const openAcl = [int(1), ...forEveryone(permissions.all)];
/** The scheme `auth` stands for the identities of the session. Consumers of the registry need no password to read. */
const protectedAcl = [int(2), int(permissions.all), sized('auth'), sized(''), ...forEveryone(permissions.read)];

const multiHeader = (type: number, isLast = false): Buffer[] => [int(type), bool(isLast), int(-1)];

export class Znodes {
  readonly #session: Session;
  readonly #acl: readonly Buffer[];

  constructor(session: Session, hasLogin: boolean) {
    this.#session = session;
    this.#acl = hasLogin ? protectedAcl : openAcl;
  }

  /** Returns null if the znode does not exist. */
  async read(path: string): Promise<Znode | null> {
    const { error, body } = await this.#session.request(types.getData, [sized(path), noWatch]);
    if (error === errors.noNode) return null;
    this.#check(error, `read ${path}`);
    const data = body.text();
    body.take(ownerOffset);
    return { data, owner: body.long() };
  }

  /** Returns up to `limit` names, and none if the znode does not exist. */
  async children(path: string, limit: number): Promise<readonly string[]> {
    const { error, body } = await this.#session.request(types.getChildren, [sized(path), noWatch]);
    if (error === errors.noNode) return [];
    this.#check(error, `list ${path}`);
    return Array.from({ length: Math.min(body.int(), limit) }, () => body.text());
  }

  /** Creates an ephemeral znode, and its missing ancestors. */
  async create(path: string, data: string): Promise<void> {
    this.#check(await this.#create(path, data, modes.ephemeral), `create ${path}`);
  }

  /** Replaces a znode with an ephemeral one of this session. It is one transaction, so readers never miss the entry. */
  async replace(path: string, data: string): Promise<void> {
    const { error, body } = await this.#session.request(types.multi, [
      ...[...multiHeader(types.delete), sized(path), anyVersion],
      ...[...multiHeader(types.create), ...this.#creation(path, data, modes.ephemeral)],
      ...multiHeader(types.error, true),
    ]);
    this.#check(error, `replace ${path}`);
    // A failed transaction has an error result for each operation, which is 0 for those before the failure.
    for (let operation = 0; operation < 2 && body.int() === types.error; operation++) {
      body.take(5);
      const failure = body.int();
      // The session of the previous owner has just expired.
      if (failure === errors.noNode) return await this.create(path, data);
      this.#check(failure, `replace ${path}`);
    }
  }

  /** A znode that does not exist is no error. */
  async delete(path: string): Promise<void> {
    const { error } = await this.#session.request(types.delete, [sized(path), anyVersion]);
    if (error !== errors.noNode) this.#check(error, `delete ${path}`);
  }

  /** Works upwards, because the user may have no permission on the ancestors that exist. Returns the error code. */
  async #create(path: string, data: string, mode: number): Promise<number> {
    const send = async () => (await this.#session.request(types.create, this.#creation(path, data, mode))).error;
    const error = await send();
    const parent = path.slice(0, path.lastIndexOf('/'));
    if (error !== errors.noNode || parent === '') return error;
    const parentError = await this.#create(parent, '', modes.persistent);
    // Another node may have created it in the meantime.
    if (parentError !== errors.nodeExists) this.#check(parentError, `create ${parent}`);
    return await send();
  }

  #creation(path: string, data: string, mode: number): Buffer[] {
    return [sized(path), sized(data), ...this.#acl, int(mode)];
  }

  #check(error: number, action: string): void {
    if (error === errors.none) return;
    const { url } = this.#session;
    // ZooKeeper accepts any password, and treats a wrong one as another identity.
    if (error === errors.noAuth)
      throw registryDenied(url, `no permission to ${action}, or the user name or password is wrong`);
    if (error === authenticationRequired) throw registryDenied(url, 'it requires authentication');
    throw registryBadResponse(url, `it cannot ${action}: ${errorTexts.get(error) ?? `error ${error}`}`);
  }
}
