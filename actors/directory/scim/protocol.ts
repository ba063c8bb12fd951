/** The SCIM resources as their clients have sent them. All of it needs the release level 0.2.0. */
import { defineActor } from '../../../runtime/actor/actor.ts';

export type ResourceType = 'User' | 'Group';
export type Attributes = Record<string, unknown>;

/** A caller needs all of these domains. Null is for callers without a limit. */
export type Domains = readonly string[] | null;

/** What tells one person or group from another. The names are in lower case. Storing it needs the level 0.3.0. */
export interface Identity {
  /** The name of the operator whose token the provider uses. */
  readonly provider?: string;
  readonly externalId?: string;
  /** Set with `externalId`. True if that is only a login name. */
  readonly isReusable?: boolean;
  readonly name?: string;
  readonly givenName?: string;
  readonly familyName?: string;
  /** When the user last changed from inactive to active. */
  readonly returnedMs?: number;
  /** Another person may have had the account, so only an operator can let it be enabled. */
  readonly isContested?: true;
  /** An operator has declared that the person has left. */
  readonly isRetired?: true;
}

export interface NewResource {
  readonly id: string;
  /** Without `id`, `schemas` and `meta`. */
  readonly attributes: Attributes;
  readonly domains: Domains;
  /** What the attributes were mapped to. A group may have no address. */
  readonly mapped: {
    readonly address: string | null;
    readonly aliases?: readonly string[];
    readonly isEnabled?: boolean;
  };
  /** Who the user was when last active. */
  readonly identity?: Identity;
  /** Its creation has not finished. It keeps the id for a repeated request, and is in no listing. */
  readonly isDraft: boolean;
}

export interface StoredResource extends NewResource {
  /** Its position in listings. */
  readonly serial: number;
  readonly sizeBytes: number;
  readonly createdMs: number;
  readonly modifiedMs: number;
}

export interface Lock {
  readonly name: string;
  readonly holder: string;
}

interface Change {
  readonly type: ResourceType;
  /** The change is refused unless this lock is still held. */
  readonly lock: Lock;
  /** Hashes of the values under which the resource is no longer found. */
  readonly oldKeys: readonly string[];
}

interface Reading {
  readonly type: ResourceType;
  /** Those of the caller. */
  readonly domains: Domains;
}

export interface ScimProtocol {
  command:
    | { readonly kind: 'lock' | 'unlock'; readonly lock: Lock }
    | ({ readonly kind: 'save'; readonly resource: NewResource; readonly newKeys: readonly string[] } & Change)
    | ({ readonly kind: 'remove'; readonly id: string } & Change);
  query:
    | ({ readonly kind: 'get'; readonly id: string } & Reading)
    /** Returns at most `idsAtOnce` ids, including those of drafts. */
    | { readonly kind: 'find'; readonly type: ResourceType; readonly key: string; readonly after: string | null }
    | ({
        readonly kind: 'page';
        readonly skip: number;
        readonly limit: number;
        readonly omitsMembers: boolean;
      } & Reading)
    /** Leaves out the ids that do not exist or that the caller does not see. At most `idsAtOnce`. */
    | { readonly kind: 'identify'; readonly ids: readonly string[]; readonly domains: Domains };
  notice: never;
  answers: {
    /** False while another request holds it. */
    lock: boolean;
    unlock: null;
    save: StoredResource;
    remove: null;
    get: StoredResource | null;
    find: readonly string[];
    /** It may have fewer resources than the limit before the end. */
    page: { readonly total: number; readonly resources: readonly StoredResource[] };
    identify: readonly { readonly id: string; readonly type: ResourceType; readonly domains: Domains }[];
  };
}

export const idsAtOnce = 2_000;

export const isVisible = (resource: Domains, caller: Domains): boolean =>
  caller === null || (resource !== null && resource.length > 0 && resource.every((name) => caller.includes(name)));

export const scimResources = defineActor<ScimProtocol>('scim').ref('cluster');
