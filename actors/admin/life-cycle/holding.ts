/**
 * A holding is one sort of thing that a feature keeps for an account or a domain, such as app passwords or queued mail.
 *
 * The life-cycle commands walk the holdings of all features and name none. Any step can be interrupted, and is then run again.
 */
import type { AdminContext } from '../admin-context.ts';

export interface Holding {
  /** Appears in JSON, so it is never renamed. */
  readonly kind: string;
  /** A plural noun for headings, such as "App passwords". */
  readonly title: string;
  /** `in` gives access to the account. `out` lets mail or facts about it leave. */
  readonly group: 'in' | 'out' | 'addresses' | 'lockOuts' | 'data';
  /** The most that one account can store, as a sentence that names the setting. The reference prints it. */
  readonly bound: string;
  /**
   * Returns what the account has now. A large amount of data or mail is one item with a count. Every role may read the result, so
   * it has no message content. It is empty while the cluster lacks the feature flag of the holding.
   */
  list(context: AdminContext, account: Account): Promise<readonly Item[]>;
  /** Ends or switches off one listed item, and deletes no mail or script. Afterwards `list` omits the item or its `ending`. */
  end?(context: AdminContext, account: Account, id: string): Promise<void>;
  /** `end` applies to every item that has an `ending` and no `keptBecause`. */
  readonly secure: 'end' | Unchanged;
  readonly offboard: 'end' | Unchanged;
  readonly rename: Step<Account & { readonly oldAddress: string }>;
  /** Runs while the account is disabled and still has its addresses. */
  readonly remove: Step<Account>;
  readonly removeDomain: Step<string>;
  /** Runs when `mailbox restore` brings back a removed account. */
  readonly restore: Step<RestoredAccount>;
}

export interface Account {
  readonly accountId: string;
  readonly mailboxId: string;
  readonly address: string;
  /** All addresses that lead to its mailbox, the primary one first. */
  readonly addresses: readonly string[];
}

export type RestoredAccount = Account;

export interface Item {
  /** Unique within its holding and account. */
  readonly id: string;
  /** May contain users' text. */
  readonly label: string;
  readonly createdMs?: number;
  readonly lastUsedMs?: number;
  /** What `end` does to it, and the command or step that undoes that. Absent if it cannot be ended, or already is. */
  readonly ending?: { readonly effect: string; readonly undo: string };
  /** The reason why securing and offboarding leave it. */
  readonly keptBecause?: string;
}

/** States why a step has nothing to do. The reference prints it. */
export interface Unchanged {
  readonly unchanged: string;
}

/** `run` returns what the operator must be told. The reference prints `effect`. */
export type Step<Subject> =
  | Unchanged
  | { readonly effect: string; run(context: AdminContext, subject: Subject): Promise<readonly string[]> };
