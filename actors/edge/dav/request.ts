/** A request of a signed-in user, its reply, and its limits. */
import type { UserContext } from '../../people/access/own-changes.ts';
import type { SchedulingContext } from '../../delivery/scheduling/message.ts';
import type { User } from '../../user-data/collection-access/people.ts';

export const davLimits = {
  /** vdirsyncer names all items of a collection in one multiget. */
  xmlBytes: 8 * 1024 * 1024,
  xmlNodes: 60_000,
  xmlDepth: 20,
  xmlNameLength: 300,
  /** For any XML but that of a report. */
  smallXmlBytes: 256 * 1024,
  /** A card that is too large is read up to this size, so that the error can name the cause. */
  refusedCardBytes: 8 * 1024 * 1024,
  /** In base64, such a photo leaves a fifth of a card for its other lines. */
  photoBytes: 600_000,
  properties: 200,
  /** The elements of a filter, or of a request for parts of an item. */
  filterElements: 100,
  searchTextLength: 1024,
  principals: 1000,
  freeBusyPeople: 100,
  /** For each user on each node. */
  running: 4,
  waiting: 60,
  requestMs: 5 * 60_000,
} as const;

export interface DavRequest {
  readonly context: SchedulingContext;
  readonly user: User;
  /** For security notices and the audit log. */
  readonly caller: UserContext['caller'];
  /** Percent-encoded, as the client wrote it. */
  readonly path: string;
  readonly body: Uint8Array;
  readonly header: (name: string) => string | undefined;
  /** Lets other requests run if this one has had its turn. Throws once the client has gone or the time is up. */
  readonly pause: () => Promise<void>;
  /** Runs a step whose cost the user controls, and then pauses. A slow step earns a longer pause. */
  readonly compute: <Value>(step: () => Value) => Promise<Value>;
}

export interface Reply {
  readonly status: number;
  readonly headers?: Readonly<Record<string, string>>;
  /** Parts are produced only as fast as the client reads them. */
  readonly body?: string | AsyncIterable<string>;
}

export class DavError extends Error {
  readonly status: number;
  /** The XML of the precondition that failed (RFC 4918 §16). */
  readonly condition: string;

  constructor(status: number, message: string, condition = '') {
    super(message);
    this.status = status;
    this.condition = condition;
  }
}

/** Also true for its forks. */
export const isThunderbird = (request: DavRequest): boolean =>
  /Thunderbird|Gecko\//.test(request.header('user-agent') ?? '');

/** Also the answer for anything that the user may not see. */
export const notFound = (): DavError => new DavError(404, 'There is nothing at this URL.');

/** Returns a function that runs `read` at most once for each request or resource. */
export function oncePer<Key extends object, Rest extends unknown[], Value>(
  read: (key: Key, ...rest: Rest) => Promise<Value>,
): (key: Key, ...rest: Rest) => Promise<Value> {
  const results = new WeakMap<Key, Promise<Value>>();
  return (key, ...rest) => {
    if (!results.has(key)) results.set(key, read(key, ...rest));
    return results.get(key)!;
  };
}
