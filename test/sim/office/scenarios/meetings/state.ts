/** What the steps of the scenario `meetings` share, and what they record for the checks. */
import type { AccountFacts } from '../../../../../actors/directory/account/protocol.ts';
import type { Copy } from './caldav.ts';
import type { Change } from './edits.ts';
import type { Component, Key } from './icalendar.ts';
import type { Post } from './post.ts';

/** Recorded before the write. The history of the step says whether it happened. */
interface Act {
  readonly number: number;
  readonly uid: string;
  readonly atMs: number;
}

export interface OrganiserAct extends Act {
  readonly change: Change;
}

export interface GuestAct extends Act {
  readonly guest: string;
  /** `deleted` declines a date, and removes it from the guest's calendar. */
  readonly answer: 'ACCEPTED' | 'TENTATIVE' | 'DECLINED' | 'deleted';
  /** Null for the entire meeting. */
  readonly key: Key;
  /** The start of each date that the guest saw and meant. */
  readonly starts: ReadonlyMap<Key, number>;
  /** An answer from a message says nothing about the changed dates that the message lacks. */
  readonly isFromMail: boolean;
}

/** A meeting, with the series that were split off it. They all keep its place. */
export interface Family {
  readonly organiser: string;
  readonly place: string;
  readonly uids: string[];
  /** The steps that have concerned it. */
  readonly numbers: number[];
  /** Ends with the latest of them. */
  latest: Promise<unknown>;
  /** True once the group has been invited. */
  hasGroup: boolean;
  /** True if a client has mailed about it. A restore cannot take that back. */
  hasClientMail: boolean;
  /** True if a client could not tell whether its upload was stored, and so whether to mail. */
  lacksClientMail: boolean;
}

export interface State {
  readonly users: ReadonlyMap<string, AccountFacts>;
  readonly post: Post;
  /** By the number of the step that has created it. */
  readonly families: Map<number, Family>;
  readonly organiserActs: OrganiserAct[];
  readonly guestActs: GuestAct[];
  /** The copy that a user's clients have last synced, by address and UID. */
  readonly synced: Map<string, Copy>;
  /** All versions of each meeting of the outside organiser, by UID. Null once it is cancelled. */
  readonly outsideVersions: Map<string, (Component | null)[]>;
  /** How many messages the outside guest has read, by UID. */
  readonly readCounts: Map<string, number>;
  /** How far all clocks have been put forward. */
  aheadMs: number;
}

export const publicText = (number: number): string => `text-${number}-end`;
export const privateText = (guest: string, number: number): string => `private-${guest.split('@')[0]}-${number}-end`;
