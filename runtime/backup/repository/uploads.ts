/** Limits the number and the bytes of the uploads to a backup target. */

const uploadsMax = 4;
const uploadBytesMax = 32 * 1024 * 1024;

/** Uploads that run in the background. The first failure is thrown by every later wait. */
export class Uploads {
  readonly #running = new Set<Promise<void>>();
  #bytes = 0;
  #failure: { readonly error: unknown } | null = null;

  start(sizeBytes: number, upload: Promise<void>): void {
    const settled: Promise<void> = upload
      .catch((error: unknown) => {
        this.#failure ??= { error };
      })
      .finally(() => {
        this.#running.delete(settled);
        this.#bytes -= sizeBytes;
      });
    this.#running.add(settled);
    this.#bytes += sizeBytes;
  }

  /** Calls `add`, which may start an upload, as soon as there is capacity for one. */
  async admit<T>(add: () => T): Promise<T> {
    while (this.#running.size >= uploadsMax || this.#bytes >= uploadBytesMax) await Promise.race(this.#running);
    this.#throwFailure();
    return add();
  }

  /** Waits for all uploads, whatever their outcome. */
  async settle(): Promise<void> {
    await Promise.all(this.#running);
  }

  async finish(): Promise<void> {
    await this.settle();
    this.#throwFailure();
  }

  #throwFailure(): void {
    if (this.#failure !== null) throw this.#failure.error;
  }
}
