/** The side of `ActorProgram` that runs in the child. It imports nothing, so that it adds nothing to measured start time and memory. */

export interface CallReply {
  /** 0 reports that the program has started. */
  readonly id: number;
  readonly answer?: unknown;
  readonly error?: object;
}

export function serveCalls<R>(handle: (request: R) => Promise<unknown>): void {
  const reply = (message: CallReply): void => void process.send?.(message);
  process.on('message', ({ id, request }: { id: number; request: R }) => {
    handle(request).then(
      (answer) => reply({ id, answer }),
      ({ message, code, transient }: Record<string, unknown>) => reply({ id, error: { message, code, transient } }),
    );
  });
  process.once('disconnect', () => process.exit(1));
  reply({ id: 0 });
}
