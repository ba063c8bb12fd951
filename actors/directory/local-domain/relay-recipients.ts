/**
 * The known recipients of a relay domain, as part of the local-domain actor: the operator's list, and the local parts that the
 * relay host has confirmed. Both let a backup MX accept mail while the relay host is down.
 */
import type { Turn, View } from '../../../runtime/actor/actor.ts';
import { refused } from '../../../runtime/base/errors.ts';
import type { CommandTable } from '../../../runtime/actor/command-table.ts';
import {
  type LocalDomainAnswers,
  type LocalDomainCommand,
  type LocalDomainQuery,
  relayListPageMax,
} from './protocol.ts';
import { isFuture, skewMsMax } from '../../../runtime/base/time-range.ts';

type RelayCommand = Extract<
  LocalDomainCommand,
  { readonly kind: 'noteVerified' | 'changeRelayList' | 'clearRelayRecipients' }
>;
type RelayQuery = Extract<LocalDomainQuery, { readonly kind: 'relayRecipient' | 'relayList' | 'relayCounts' }>;

interface CountsRow {
  readonly listed: number;
  readonly verified: number;
  /** The local part after which the search for expired rows continues; null at the start. */
  readonly sweptTo: string | null;
}

const countsKey = ['n'];
const listedKey = (local: string): readonly string[] => ['l', local];
/** The value is the time of the latest confirmation. */
const verifiedKey = (local: string): readonly string[] => ['v', local];

const verifiedKeptMs = 90 * 24 * 3_600_000;
/** Unauthenticated clients cause these rows, so their number is limited. */
const verifiedMax = 200_000;
/** Rows checked for expiry at each write. More than one, so that expiry outpaces growth. */
const sweptPerTurn = 8;

export const relayCommands: CommandTable<Turn, RelayCommand, LocalDomainAnswers> = {
  noteVerified(turn, { local, exists }) {
    const counts = sweep(turn, countsOf(turn));
    const isStored = turn.get(verifiedKey(local)) !== undefined;
    const isKept = exists && (isStored || counts.verified < verifiedMax);
    if (isKept) turn.put(verifiedKey(local), turn.nowMs);
    else if (isStored) turn.delete(verifiedKey(local));
    turn.put(countsKey, { ...counts, verified: counts.verified + Number(isKept) - Number(isStored) });
    return {};
  },

  changeRelayList(turn, { add, remove }) {
    if (add.length + remove.length > relayListPageMax) {
      throw refused('badPolicy', `One request can change at most ${relayListPageMax} relay recipients.`);
    }
    const counts = countsOf(turn);
    let { listed } = counts;
    for (const local of add) {
      if (turn.get(listedKey(local)) === undefined) listed++;
      turn.put(listedKey(local), true);
    }
    for (const local of remove) {
      if (turn.get(listedKey(local)) !== undefined) listed--;
      turn.delete(listedKey(local));
    }
    turn.put(countsKey, { ...counts, listed });
    return {};
  },

  clearRelayRecipients(turn) {
    const counts = countsOf(turn);
    const listed = turn.range({ prefix: ['l'], limit: relayListPageMax / 2 });
    const verified = turn.range({ prefix: ['v'], limit: relayListPageMax / 2 });
    for (const { key } of [...listed, ...verified]) turn.delete(key);
    const isDone = listed.length + verified.length === 0;
    if (isDone) turn.delete(countsKey);
    else
      turn.put(countsKey, {
        ...counts,
        listed: counts.listed - listed.length,
        verified: counts.verified - verified.length,
      });
    return { isDone };
  },
};

export const relayQueries: CommandTable<View, RelayQuery, LocalDomainAnswers> = {
  relayRecipient(view, { listedAs, verifiedAs }) {
    const agoMs = view.nowMs - (view.get<number>(verifiedKey(verifiedAs)) ?? Number.NEGATIVE_INFINITY);
    return {
      isListed: listedAs.some((local) => view.get(listedKey(local)) !== undefined),
      hasList: countsOf(view).listed > 0,
      verifiedAgoMs: agoMs < verifiedKeptMs && agoMs >= -skewMsMax ? agoMs : null,
    };
  },

  relayList(view, { after }) {
    const from = after === null ? {} : { from: listedKey(after) };
    const locals = view.range({ prefix: ['l'], ...from, limit: relayListPageMax }).map(({ key }) => String(key[1]));
    return { locals, next: locals.length < relayListPageMax ? null : (locals.at(-1) ?? null) };
  },

  relayCounts(view) {
    const { listed, verified } = countsOf(view);
    return { listed, verified };
  },
};

const countsOf = (view: View): CountsRow => view.get<CountsRow>(countsKey) ?? { listed: 0, verified: 0, sweptTo: null };

/** Deletes the expired rows among the next few. */
function sweep(turn: Turn, counts: CountsRow): CountsRow {
  const from = counts.sweptTo === null ? {} : { from: verifiedKey(counts.sweptTo) };
  const rows = turn.range<number>({ prefix: ['v'], ...from, limit: sweptPerTurn });
  const expired = rows.filter(({ value }) => turn.earliestMs - value >= verifiedKeptMs || isFuture(turn, value));
  for (const { key } of expired) turn.delete(key);
  const sweptTo = rows.length < sweptPerTurn ? null : String(rows.at(-1)?.key[1]);
  return { ...counts, verified: counts.verified - expired.length, sweptTo };
}
