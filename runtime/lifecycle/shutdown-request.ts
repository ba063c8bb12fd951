/** A request from inside the node to stop or restart, as opposed to a signal. */
export class ShutdownRequest {
  readonly #requested = Promise.withResolvers<void>();
  isRequested = false;
  isRestart = false;

  get requested(): Promise<void> {
    return this.#requested.promise;
  }

  stop(): void {
    this.isRequested = true;
    this.#requested.resolve();
  }

  restart(): void {
    this.isRestart = true;
    this.stop();
  }
}
