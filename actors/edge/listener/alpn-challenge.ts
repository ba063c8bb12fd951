/** Answers ACME TLS-ALPN-01 challenges (RFC 8737) in front of a TLS server. */
import type { Socket } from 'node:net';
import { createSecureContext, type Server } from 'node:tls';
import type { Clock } from '../../../runtime/base/clock.ts';
import type { KeyAndChain } from '../../operations/certificates/protocol.ts';
import { normalServerName } from './certificate.ts';
import { peekClientHello } from './client-hello.ts';
import { secured } from './connection.ts';

const acmeProtocol = 'acme-tls/1';

export interface AlpnChallengeOptions {
  readonly clock: Clock;
  readonly handshakeMsMax: number;
  /** Returns the validation certificate for a name, or null if no challenge is pending. */
  readonly challengeFor: (name: string) => Promise<KeyAndChain | null>;
  readonly failed: (name: string, error: unknown) => void;
}

/**
 * Diverts handshakes that offer only `acme-tls/1`, and passes all others to the server. Call it before adding other `connection`
 * listeners. The ALPN callback of `node:tls` cannot do this, because it cannot wait for the cluster.
 */
export function answerAlpnChallenges(server: Server, options: AlpnChallengeOptions): void {
  const handshakes = server.listeners('connection') as ((socket: Socket) => void)[];
  server.removeAllListeners('connection');
  server.on('connection', (socket: Socket) => {
    socket.on('error', () => socket.destroy());
    const cancel = options.clock.after(options.handshakeMsMax, () => socket.destroy());
    socket.once('close', cancel);
    peekClientHello(socket, ({ serverName, protocols }) => {
      cancel();
      if (protocols.length === 1 && protocols[0] === acmeProtocol)
        void answer(socket, normalServerName(serverName), options);
      else for (const handshake of handshakes) handshake.call(server, socket);
    });
  });
}

async function answer(socket: Socket, name: string, options: AlpnChallengeOptions): Promise<void> {
  try {
    const challenge = /^[a-z0-9.-]{1,253}$/.test(name) ? await options.challengeFor(name) : null;
    if (challenge === null || socket.destroyed) return void socket.destroy();
    const secureContext = createSecureContext({ cert: challenge.chainPem, key: challenge.keyPem });
    const secure = await secured(socket, { secureContext, ALPNProtocols: [acmeProtocol] }, options);
    // RFC 8737 §4: the protocol carries no application data.
    secure?.destroySoon();
  } catch (error) {
    options.failed(name, error);
    socket.destroy();
  }
}
