/** An end that the node comes to by itself, without a signal. */
export class ShutdownRequest {
  readonly #come = Promise.withResolvers<void>();
  isToBeginAgain = false;

  get has(): Promise<void> {
    return this.#come.promise;
  }

  forGood(): void {
    this.#come.resolve();
  }

  toBeginAgain(): void {
    this.isToBeginAgain = true;
    this.#come.resolve();
  }
}
