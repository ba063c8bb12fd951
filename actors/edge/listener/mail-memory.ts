/**
 * The memory budget for incoming messages, limited in total and per holder (a client or an account), so that one holder cannot
 * exhaust it.
 */
export class MailMemory {
  usedBytes = 0;
  readonly bytesMax: number;
  readonly bytesPerHolderMax: number;
  readonly #byHolder = new Map<string, number>();
  /** Told how many bytes are missing when all is taken: may cut off who holds much and brings little. */
  makeRoom: (bytes: number, heldBytesMin?: number) => void = () => {};

  /** @param mailBytesMax of one mail, which always fits into the share of one holder: half of all, if that is more */
  constructor(bytesMax: number, mailBytesMax: number) {
    this.bytesMax = bytesMax;
    this.bytesPerHolderMax = Math.max(mailBytesMax, Math.floor(bytesMax / 2));
  }

  /** Whether so many bytes more would be taken now. */
  findRoom(holder: string, bytes: number): boolean {
    if ((this.#byHolder.get(holder) ?? 0) + bytes > this.bytesPerHolderMax) return false;
    const missingBytes = this.usedBytes + bytes - this.bytesMax;
    if (missingBytes > 0) this.makeRoom(missingBytes);
    return this.usedBytes + bytes <= this.bytesMax;
  }

  /** False: there is no room, and nothing was taken. */
  take(holder: string, bytes: number): boolean {
    if (!this.findRoom(holder, bytes)) return false;
    this.usedBytes += bytes;
    this.#byHolder.set(holder, (this.#byHolder.get(holder) ?? 0) + bytes);
    return true;
  }

  giveBack(holder: string, bytes: number): void {
    this.usedBytes -= bytes;
    const left = (this.#byHolder.get(holder) ?? 0) - bytes;
    if (left > 0) this.#byHolder.set(holder, left);
    else this.#byHolder.delete(holder);
  }
}
