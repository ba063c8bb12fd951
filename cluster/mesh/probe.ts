/** Connections that send no data: a bare TCP connect that checks whether a port is open, and a bare TLS handshake. */
import { connect } from 'node:net';
import { connect as connectTls, type SecureContext } from 'node:tls';
import type { Clock } from '../../runtime/base/clock.ts';
import { parseAddress } from './addresses.ts';
import type { Cancellable } from './dialler.ts';

/** @param done called once, and never from within this call. Both values are false if the machine did not answer */
export function probe(
  address: string,
  clock: Clock,
  msMax: number,
  done: (isRefused: boolean, isOpen: boolean) => void,
): Cancellable {
  const place = parseAddress(address);
  if (place === null) {
    clock.soon(() => done(false, false));
    return { cancel: () => {} };
  }
  let isOver = false;
  const socket = connect(place);
  const end = (isRefused: boolean | null, isOpen = false): void => {
    if (isOver) return;
    isOver = true;
    cancelDeadline();
    socket.destroy();
    if (isRefused !== null) done(isRefused, isOpen);
  };
  const cancelDeadline = clock.after(msMax, () => end(false));
  socket.on('connect', () => end(false, true));
  socket.on('error', (error) => end(isNobodyListening(error)));
  return { cancel: () => end(null) };
}

/**
 * Shows this node's certificate to a node of another cluster, so that it can report who looks for a member at its address. An
 * attempt to link does not, because it ends before the certificate is sent. The socket never keeps the process alive.
 */
export function showCertificate(address: string, secureContext: SecureContext, msMax: number): void {
  const place = parseAddress(address);
  if (place === null) return;
  const socket = connectTls({ ...place, secureContext, servername: '', rejectUnauthorized: false }, () => socket.end());
  socket.setTimeout(msMax, () => socket.destroy());
  socket.on('error', () => socket.destroy());
  socket.unref();
}

/** Of a name with several addresses all were tried: one that cannot be reached from here says nothing. */
export function isNobodyListening(error: Error): boolean {
  const all: readonly unknown[] = error instanceof AggregateError ? error.errors : [error];
  return all.some((one) => (one as NodeJS.ErrnoException).code === 'ECONNREFUSED');
}
