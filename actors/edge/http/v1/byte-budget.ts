/** The memory budget shared by requests in progress. A request that exceeds it gets a transient error. */
import { busyWithUploads } from './codes.ts';

export class ByteBudget {
  readonly #bytesMax: number;
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Of one request. */
  open(): ByteShare {
    let own = 0;
    return {
      take: (bytes) => {
        // One request alone always fits, because no retry could succeed otherwise. It has a size limit of its own.
        if (this.#bytes > own && this.#bytes + bytes > this.#bytesMax) throw busyWithUploads();
        own += bytes;
        this.#bytes += bytes;
      },
      close: () => {
        this.#bytes -= own;
        own = 0;
      },
    };
  }
}

export interface ByteShare {
  /** @throws {OperationError} `busy` */
  take(bytes: number): void;
  /** Gives back all that was taken. */
  close(): void;
}
