/** Collects the effects of one step. Empty lists share one frozen array, so they allocate nothing. */
import type { NodeId } from '../../runtime/base/ids.ts';
import type { Effects, Entry, HardState, Outgoing, RaftMessage, Refusal, RoleChange } from './protocol.ts';

// Never written to: what fills a list makes one first.
const none: never[] = [];
Object.freeze(none);

export class Draft implements Effects {
  hardState: HardState | null = null;
  truncateFrom: Effects['truncateFrom'] = null;
  append: Entry[] = none;
  installing: Effects['installing'] = null;
  messages: Outgoing[] = none;
  committed: Effects['committed'] = null;
  role: RoleChange | null = null;
  reads: Effects['reads'][number][] = none;
  readsLost: number[] = none;
  snapshotFor: Effects['snapshotFor'] = null;
  refused: Refusal | null = null;

  /** Something to be made durable. */
  add(entry: Entry): void {
    if (this.append === none) this.append = [entry];
    else this.append.push(entry);
  }

  /** @see Outgoing */
  send(to: NodeId, message: RaftMessage, waits: boolean, isNotice = false): void {
    const outgoing = { to, message, waits, isNotice };
    if (this.messages === none) this.messages = [outgoing];
    else this.messages.push(outgoing);
  }

  answerRead(token: number, index: Effects['reads'][number]['index']): void {
    if (this.reads === none) this.reads = [{ token, index }];
    else this.reads.push({ token, index });
  }

  loseRead(token: number): void {
    if (this.readsLost === none) this.readsLost = [token];
    else this.readsLost.push(token);
  }

  refuse(event: Refusal['event'], reason: Refusal['reason']): void {
    this.refused = { event, reason };
  }
}
