// Accounts that transfer money, at once or at a later time. transfers.ts runs them, and accounts-simulation.ts tests them.
import { ActorError, defineActor, type Turn, type View } from 'ringpost/runtime';

export interface Transfer {
  readonly to: string;
  readonly cents: number;
}

const balanceOf = (view: View): number => view.get<number>('balance') ?? 0;

function checkAmount(cents: number): void {
  if (!Number.isSafeInteger(cents) || cents <= 0) throw new ActorError('badAmount', `${cents} is not a valid amount.`);
}

function credit(turn: Turn, cents: number): void {
  checkAmount(cents);
  turn.put('balance', balanceOf(turn) + cents);
}

function debit(turn: Turn, cents: number): void {
  checkAmount(cents);
  const balance = balanceOf(turn);
  if (cents > balance) throw new ActorError('insufficientFunds', `${turn.key} has only ${balance} cents.`);
  turn.put('balance', balance - cents);
}

export const account = defineActor({
  name: 'account',
  commands: {
    deposit: credit,
    // The debit and the notice are committed together, and the notice arrives exactly once.
    transfer(turn, { to, cents }: Transfer): void {
      debit(turn, cents);
      turn.tell(account, to, 'credit', cents);
    },
    // The money is reserved now, so that the timer cannot fail.
    schedule(turn, { delayMs, ...transfer }: Transfer & { readonly delayMs: number }): void {
      debit(turn, transfer.cents);
      const id = turn.newId();
      turn.put(['scheduled', id], transfer);
      turn.setTimer(id, turn.nowMs + delayMs);
    },
  },
  timer(turn, id): void {
    const transfer = turn.get<Transfer>(['scheduled', id]);
    turn.delete(['scheduled', id]);
    if (transfer !== undefined) turn.tell(account, transfer.to, 'credit', transfer.cents);
  },
  notices: { credit },
  queries: {
    balance: balanceOf,
    scheduled: (view) => view.range<Transfer>({ prefix: 'scheduled', limit: 1000 }).map(({ value }) => value),
  },
});
