/** Records the UIDs that a folder has shown to a mail client, and reports changes that RFC 9051 §2.3.1.1 forbids. */
export interface SeenFolder {
  readonly uidValidity: number;
  /** UID -> Message-ID. */
  readonly mails: ReadonlyMap<number, string>;
}

/** Told at most: one wrong folder has many. */
const faultsMax = 100;

export class UidWatch {
  readonly faults: string[] = [];
  #uidValidity: number | null = null;
  /** Of all times. */
  readonly #ids = new Map<number, string>();
  #last: ReadonlyMap<number, string> = new Map();
  readonly #given = new Set<string>();
  readonly #gone = new Set<string>();

  /** Mails that have been there. */
  get mails(): number {
    return this.#ids.size;
  }

  /** Its owner gives it up: from now on it may go, and once it has gone it must not return. */
  giveUp(messageId: string): void {
    this.#given.add(messageId);
  }

  see({ uidValidity, mails }: SeenFolder): void {
    if (this.#uidValidity !== null && this.#uidValidity !== uidValidity) {
      this.#fault(`UIDVALIDITY ${this.#uidValidity} became ${uidValidity}`);
    }
    this.#uidValidity = uidValidity;
    for (const [uid, id] of this.#last) {
      if (mails.has(uid)) continue;
      if (this.#given.has(id)) this.#gone.add(id);
      else this.#fault(`UID ${uid} ${id} vanished`);
    }
    const places = new Map<string, number>();
    for (const [uid, id] of mails) {
      const before = this.#ids.get(uid);
      if (before !== undefined && before !== id) this.#fault(`UID ${uid} was ${before} and is ${id}`);
      if (this.#gone.has(id)) this.#fault(`UID ${uid} ${id} returned`);
      const other = places.get(id);
      if (other !== undefined) this.#fault(`${id} is there as UID ${other} and ${uid}`);
      places.set(id, uid);
      this.#ids.set(uid, id);
    }
    this.#last = new Map(mails);
  }

  #fault(what: string): void {
    if (this.faults.length < faultsMax) this.faults.push(what);
  }
}
