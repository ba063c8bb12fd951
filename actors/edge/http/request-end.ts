/** Tells when a request no longer holds anything of its connection. */
import type { HttpBindings } from '@hono/node-server';

/** Calls `done` once, when the response has been sent or the client has gone. That may be at once. */
export function whenResponded({ incoming, outgoing }: HttpBindings, done: () => void): void {
  // Under HTTP/2 this stands for the stream.
  const { socket } = incoming;
  if (socket.destroyed) return done();
  if (incoming.httpVersionMajor === 2) return void socket.once('close', done);
  // A response that waits behind a pipelined one emits no event when the connection ends.
  let isDone = false;
  const finish = (): void => {
    socket.off('close', finish);
    if (!isDone) done();
    isDone = true;
  };
  socket.once('close', finish);
  outgoing.once('close', finish);
}
