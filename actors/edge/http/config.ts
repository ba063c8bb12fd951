/** Configuration keys of the HTTP server. */
import { listeners } from '../../../runtime/config/listeners.ts';
import { isLoopback } from '../../../runtime/config/loopback.ts';
import { configPart } from '../../../runtime/config/schema.ts';

export const httpConfig = configPart({
  keys: () => ({
    http: {
      listen: listeners({
        default: '127.0.0.1:8080',
        tls: ['implicit', 'none'],
        // HTTP carries passwords and mail, so plain text stays on this machine unless the operator asks for it.
        defaultTls: (host) => (isLoopback(host) ? 'none' : 'implicit'),
        noProxyReason:
          'HTTP does not support the PROXY protocol, so the load balancer must pass connections through unchanged',
        does:
          'Addresses for the HTTP API, health checks and metrics. Loopback addresses use plain HTTP and all others ' +
          'use TLS, unless the listener sets tls.',
      }),
    },
  }),
  warnings: ({ http }) =>
    http.listen
      .filter(({ host, tls }) => tls === 'none' && !isLoopback(host))
      .map(
        ({ host, port }) => `http.listen ${host}:${port} does not use TLS, so passwords cross the network unencrypted.`,
      ),
});
