/**
 * The side effects that production code must have injected (time, randomness, I/O), and the files that may use them directly.
 * `banned-calls.ts` finds violations.
 */

export type Effect = 'time' | 'randomness' | 'files' | 'network' | 'http' | 'processes' | 'threads';

export interface EffectFacts {
  /** What to use instead. */
  readonly instead: string;
  /** Node modules that have the effect. Type-only imports are allowed. */
  readonly modules: readonly string[];
  /** Global names, and `a.b` members of globals. */
  readonly calls: readonly string[];
}

export const effects: Readonly<Record<Effect, EffectFacts>> = {
  time: {
    instead: 'the injected `Clock` (runtime/base/clock.ts)',
    modules: ['timers', 'timers/promises', 'perf_hooks'],
    calls: [
      ...['setTimeout', 'setInterval', 'setImmediate'],
      ...['Date.now', 'new Date', 'performance.now', 'performance.timeOrigin'],
      ...['process.hrtime', 'process.uptime', 'AbortSignal.timeout'],
    ],
  },
  randomness: {
    instead: 'the injected `Random` (runtime/base/random.ts)',
    modules: [],
    calls: ['Math.random', 'crypto.randomUUID', 'crypto.getRandomValues'],
  },
  files: {
    instead: 'the `Store` (runtime/store/store.ts) or runtime/config',
    modules: ['fs', 'fs/promises', 'sqlite'],
    calls: [],
  },
  network: {
    instead: 'a listener, the courier or the mesh',
    modules: ['net', 'tls', 'dgram', 'dns', 'dns/promises'],
    calls: ['WebSocket'],
  },
  http: {
    instead: 'the `HttpClient` (runtime/http/client.ts)',
    modules: ['http', 'https', 'http2'],
    calls: ['fetch', 'EventSource'],
  },
  processes: { instead: 'nothing: a node is one process', modules: ['child_process', 'cluster'], calls: [] },
  threads: { instead: 'runtime/threads', modules: ['worker_threads'], calls: [] },
};

/** Pure exports of these modules, allowed everywhere. In `node:crypto` only the random functions are restricted. */
export const pureNames: Readonly<Record<string, readonly string[]>> = {
  net: ['isIP', 'isIPv4', 'isIPv6', 'BlockList', 'SocketAddress'],
  http: ['STATUS_CODES', 'METHODS'],
  tls: ['rootCertificates'],
};

/** Exports of the HTTP modules that only listen, which is the effect `network`. */
export const serverNames: readonly string[] = ['createServer', 'Server', 'ServerResponse'];

export const randomOfCrypto = ['randomBytes', 'randomUUID', 'randomInt', 'randomFill', 'randomFillSync', '*'];

export interface Allowance {
  /** A file, or a folder with a closing `/`. */
  readonly place: string;
  readonly effects: readonly Effect[];
  readonly because: string;
}

/** The files that may use an effect directly. An unused row is a finding too. */
export const allowances: readonly Allowance[] = [
  { place: 'runtime/base/clock.ts', effects: ['time', 'threads'], because: 'it is the clock of all threads' },
  { place: 'runtime/base/random.ts', effects: ['randomness'], because: 'it is the source of randomness' },
  {
    place: 'runtime/watchdog/',
    effects: ['time', 'threads', 'files'],
    because: 'it watches the core thread from another, and leaves marks that outlast a crash',
  },
  { place: 'bin/quick-probe.mjs', effects: ['http'], because: 'it asks the admin socket before any module is loaded' },
  { place: 'bin/program-name.mjs', effects: ['files'], because: 'it looks for the program on the PATH' },
  {
    place: 'runtime/store/data-directory.ts',
    effects: ['files'],
    because: 'it creates and checks the data directory',
  },
  {
    place: 'runtime/store/directory-swap.ts',
    effects: ['files'],
    because: 'it exchanges the files of a data directory',
  },
  {
    place: 'cluster/node/fork-node.ts',
    effects: ['files'],
    because: 'it builds a test cluster inside the data directory',
  },
  {
    place: 'runtime/backup/restore/directory.ts',
    effects: ['files'],
    because: 'it prepares the directory of a restore',
  },
  {
    place: 'runtime/backup/restore/scratch.ts',
    effects: ['files'],
    because: 'it creates and removes scratch directories',
  },
  { place: 'runtime/store/file-system.ts', effects: ['files'], because: 'it measures and reserves disk space' },
  { place: 'runtime/store/prefetch/page-file.ts', effects: ['files'], because: 'it loads pages of the store' },
  { place: 'runtime/store/spare-file.ts', effects: ['files'], because: 'it keeps space for a start on a full disk' },
  { place: 'runtime/store/journal-file.ts', effects: ['files'], because: 'it writes the journal' },
  {
    place: 'runtime/store/copy-files.ts',
    effects: ['files'],
    because: 'it replaces the store with its compacted copy',
  },
  { place: 'runtime/store/sealing/key-ring.ts', effects: ['files'], because: 'it stores the wrapped data keys' },
  { place: 'runtime/store/sealing/key-source.ts', effects: ['files'], because: 'it reads the store key' },
  { place: 'runtime/config/secret-command.ts', effects: ['processes'], because: 'it runs key, token and DNS commands' },
  { place: 'runtime/store/directory-lock.ts', effects: ['files'], because: 'it locks the data directory' },
  {
    place: 'runtime/store/lmdb-store.ts',
    effects: ['files'],
    because: 'it opens the store and checks free space',
  },
  {
    place: 'runtime/store/address-space.ts',
    effects: ['files'],
    because: 'it reads the address space limits of the process',
  },
  {
    place: 'runtime/store/data-file.ts',
    effects: ['files'],
    because: 'it validates the data file, since a foreign one would crash lmdb',
  },
  {
    place: 'runtime/backup/repository/local-processes.ts',
    effects: ['files'],
    because: 'it reads the PID namespace of the process',
  },
  { place: 'runtime/config/installation.ts', effects: ['files'], because: 'it finds the installed configuration file' },
  {
    place: 'runtime/cli/system-installation.ts',
    effects: ['files'],
    because: 'it checks and prepares the installed directories',
  },
  {
    place: 'actors/inbound/inspect/scanners/connection.ts',
    effects: ['network'],
    because: 'it connects to clamd and milters',
  },
  {
    place: 'actors/operations/mailbox-sync/sieve-source.ts',
    effects: ['network'],
    because: 'it downloads Sieve scripts',
  },
  {
    place: 'actors/directory/ldap/connection.ts',
    effects: ['files', 'network'],
    because: 'it reads ldap.caFile and connects to the directory',
  },
  { place: 'actors/operations/ediscovery/export-directory.ts', effects: ['files'], because: 'it writes an export' },
  { place: 'actors/admin/monitor/doctor/fallback-probes.ts', effects: ['files'], because: 'it tries system calls' },
  { place: 'actors/admin/monitor/doctor/machine-probes.ts', effects: ['files'], because: 'it measures the machine' },
  {
    place: 'actors/admin/monitor/doctor/network-probes.ts',
    effects: ['network'],
    because: 'it tests ports and certificates',
  },
  { place: 'runtime/config/edit-file.ts', effects: ['files'], because: 'it saves keys in the configuration file' },
  { place: 'runtime/store/data-header-file.ts', effects: ['files'], because: 'it tests whether a node exists' },
  { place: 'runtime/config/toml-file.ts', effects: ['files'], because: 'it reads the configuration file' },
  {
    place: 'runtime/config/node-file.ts',
    effects: ['files'],
    because: 'it stores the options that a node was created with',
  },
  {
    place: 'runtime/config/first-settings.ts',
    effects: ['files'],
    because: 'it stores the initial settings until the first start',
  },
  {
    place: 'cluster/admin/pending-tokens.ts',
    effects: ['files'],
    because: 'it stores join tokens for a stopped node',
  },
  {
    place: 'app/local-cluster/programs.ts',
    effects: ['files', 'processes'],
    because: 'it runs nodes and commands as child processes, and is not part of a node',
  },
  {
    place: 'runtime/lifecycle/certificate-files.ts',
    effects: ['files'],
    because: 'it reads the certificate and its key, and writes the self-signed one',
  },
  { place: 'runtime/observe/core-stalls.ts', effects: ['files'], because: 'it measures the real thread' },
  { place: 'runtime/observe/host.ts', effects: ['files', 'time'], because: 'it measures the machine and the process' },
  { place: 'actors/operations/kpis/', effects: ['files'], because: 'it holds the local KPI history' },
  {
    place: 'runtime/observe/event-loop.ts',
    effects: ['time'],
    because: 'it measures the delay of the real event loop',
  },
  {
    place: 'runtime/observe/line-output.ts',
    effects: ['files'],
    because: 'it writes log lines',
  },
  { place: 'runtime/store/erase-file.ts', effects: ['files'], because: 'it overwrites files that held secrets' },
  { place: 'runtime/store/sealing/files-key.ts', effects: ['threads'], because: 'it shares a key with all threads' },
  { place: 'runtime/node/seal-files.ts', effects: ['files'], because: 'it encrypts the key files of the node' },
  { place: 'runtime/observe/logs/segments.ts', effects: ['files'], because: 'it holds the local log store' },
  {
    place: 'runtime/node/listening.ts',
    effects: ['network'],
    because: 'it checks whether the configured addresses are free',
  },
  {
    place: 'runtime/observe/shipping/credentials.ts',
    effects: ['files'],
    because: 'it reads secrets and certificates',
  },
  { place: 'runtime/observe/shipping/syslog-connection.ts', effects: ['network'], because: 'it sends logs to syslog' },
  {
    place: 'actors/operations/sendmail/user-proof.ts',
    effects: ['files', 'threads'],
    because: 'the owner of a file proves the local user, and a secret that its threads share proves the node',
  },
  { place: 'library/start-node.ts', effects: ['files'], because: 'it reads the version out of package.json' },
  { place: 'library/operations/metrics.ts', effects: ['network'], because: 'it listens for Prometheus' },
  { place: 'library/command/main.ts', effects: ['files'], because: 'it reads the version out of package.json' },
  { place: 'app/main.ts', effects: ['files'], because: 'it reads the version out of package.json' },
  {
    place: 'actors/mail/mail-files/',
    effects: ['files'],
    because: 'it reads and writes the mail files that a user named, in the process of the command line',
  },
  { place: 'actors/admin/mailboxes/calendars/', effects: ['files'], because: 'it imports and exports files' },
  { place: 'actors/admin/mailboxes/mailbox/sync/sync-csv.ts', effects: ['files'], because: 'it writes the report' },
  { place: 'runtime/cli/first-store-key.ts', effects: ['files'], because: 'it checks the place of a new key' },
  {
    place: 'actors/admin/start/setup/first-setup.ts',
    effects: ['files'],
    because: 'it reads the password file, and marks an unfinished set-up',
  },
  { place: 'runtime/cli/secret-file.ts', effects: ['files'], because: 'it creates key files' },
  {
    place: 'actors/base/dns/name-servers.ts',
    effects: ['network'],
    because: 'it queries the name servers, for the courier and for `ringpost dns --check`',
  },
  {
    place: 'actors/delivery/courier/open-session.ts',
    effects: ['network'],
    because: 'it connects to the servers of other domains',
  },
  {
    place: 'actors/operations/alerts/local-copy.ts',
    effects: ['files'],
    because: 'it keeps the alerts and their settings',
  },
  {
    place: 'actors/operations/alerts/canary-probe.ts',
    effects: ['network'],
    because: "it connects to this node's SMTP listener",
  },
  { place: 'actors/edge/http/web/assets.ts', effects: ['files'], because: 'it reads the files of the web pages' },
  { place: 'actors/edge/http/web/bundle.ts', effects: ['files'], because: 'it reads OpenPGP.js for its version' },
  { place: 'actors/edge/http/help/manual.ts', effects: ['files'], because: 'it reads the manual' },
  { place: 'actors/base/dns/public-dns.ts', effects: ['files'], because: 'it reads the upstream name servers' },
  { place: 'actors/base/dns/resolver.ts', effects: ['network'], because: 'it queries DNS' },
  { place: 'actors/base/dns/wire-query.ts', effects: ['network'], because: 'it queries DNS with the AD bit' },
  {
    place: 'actors/edge/listener/',
    effects: ['network'],
    because: 'it listens for IMAP and POP3 clients',
  },
  { place: 'actors/edge/http/http2.ts', effects: ['network'], because: 'it is the HTTP/2 server' },
  {
    place: 'actors/edge/http/listener-clients.ts',
    effects: ['network'],
    because: 'it answers requests for an upgrade',
  },
  {
    place: 'actors/edge/http/http-edge.ts',
    effects: ['network'],
    because: 'it is the HTTP server, with TLS of its own',
  },
  {
    place: 'runtime/admin/private-socket.ts',
    effects: ['files', 'network'],
    because: 'it creates the admin socket and checks whether it is in use',
  },
  {
    place: 'cluster/identity/identity-files.ts',
    effects: ['files'],
    because: "it reads and writes the node's key, its certificates and the last known peer addresses",
  },
  {
    place: 'cluster/identity/join-free-space.ts',
    effects: ['files'],
    because: 'it checks the free space of a disk that has no store yet',
  },
  {
    place: 'cluster/identity/join-call.ts',
    effects: ['network', 'http'],
    because: 'it sends the join request',
  },
  {
    place: 'cluster/membership/gossip/seed-lookup.ts',
    effects: ['files', 'network'],
    because: 'it looks up seed nodes in DNS and in a file',
  },
  {
    place: 'cluster/mesh/mesh-listener.ts',
    effects: ['network'],
    because: 'it listens for other nodes, and for those that join',
  },
  { place: 'cluster/discovery/credentials.ts', effects: ['files'], because: 'it reads secrets and certificates' },
  { place: 'cluster/discovery/zookeeper/session.ts', effects: ['network'], because: 'it connects to ZooKeeper' },
  { place: 'cluster/admin/cli/first-start.ts', effects: ['files'], because: 'it reads the file with the join token' },
  { place: 'cluster/admin/peer-group/protocol.ts', effects: ['files'], because: 'it reads the file with the secret' },
  { place: 'library/remote/listener.ts', effects: ['network'], because: 'it listens for clients' },
  { place: 'library/remote/connection.ts', effects: ['network'], because: 'it connects a client to a node' },
  { place: 'cluster/mesh/probe.ts', effects: ['network'], because: 'it checks whether a port is open' },
  { place: 'actors/edge/smtp/twin-question.ts', effects: ['network'], because: 'it asks at a former address' },
  { place: 'cluster/mesh/tls.ts', effects: ['network'], because: 'it configures TLS for the mesh' },
  {
    place: 'actors/edge/smtp/local/',
    effects: ['files', 'network'],
    because: 'it creates the sendmail socket and identifies the Unix users on it',
  },
  { place: 'actors/operations/sendmail/spool-files.ts', effects: ['files'], because: 'it writes and reads the spool' },
  { place: 'actors/operations/sendmail/pickup.ts', effects: ['files'], because: 'it creates and empties the spool' },
  {
    place: 'actors/operations/sendmail/connection.ts',
    effects: ['network'],
    because: 'it connects to the sendmail socket',
  },
  { place: 'runtime/cli/lines.ts', effects: ['files'], because: 'it reads the file that a user named' },
  {
    place: 'runtime/cli/free-terminal.ts',
    effects: ['files', 'processes'],
    because: 'it checks who uses the terminal',
  },
  {
    place: 'runtime/cli/admin-transport.ts',
    effects: ['network', 'http'],
    because: "it connects to a node's admin API",
  },
  { place: 'runtime/admin/socket-server.ts', effects: ['http'], because: 'it serves the admin API' },
  { place: 'runtime/admin/admin-socket.ts', effects: ['files'], because: 'it opens a directory to shorten a path' },
  {
    place: 'runtime/http/agent.ts',
    effects: ['network', 'http', 'time'],
    because: 'it connects for the HTTP client, and starts TLS in a tunnel one turn of the real event loop later',
  },
  { place: 'runtime/node/rehearsal.ts', effects: ['threads'], because: 'it shares its state with all threads' },
  { place: 'runtime/base/memory.ts', effects: ['threads'], because: 'it shares the memory limit with all threads' },
  { place: 'runtime/config/machine-memory.ts', effects: ['files'], because: 'it reads the limits of cgroups' },
  { place: 'runtime/http/proxy.ts', effects: ['threads'], because: 'it shares the proxy with all threads' },
  { place: 'runtime/observe/tracing/otlp-exporter.ts', effects: ['files'], because: 'it reads certificates' },
  { place: 'runtime/threads/', effects: ['threads'], because: 'it creates the threads and the ports between them' },
  { place: 'runtime/objects/s3/credentials-file.ts', effects: ['files'], because: 'it follows a credentials file' },
  { place: 'actors/operations/backup/node-keys.ts', effects: ['files'], because: 'it reads the backup keys' },
  { place: 'runtime/objects/directory-store.ts', effects: ['files'], because: 'it stores backups in a directory' },
  {
    place: 'runtime/backup/schedule/job-process.ts',
    effects: ['processes'],
    because: 'it runs the scheduled backup commands',
  },
  {
    place: 'actors/operations/certificates/acme/transport.ts',
    effects: ['files'],
    because: 'it reads acme.caFile',
  },
  { place: 'bin/scheduled-job.mjs', effects: ['time'], because: 'it ends a command whose node has died' },
  { place: 'bin/ringpost.mjs', effects: ['processes'], because: 'it starts the bundled Node' },
  { place: 'bin/load-library.mjs', effects: ['files', 'processes'], because: 'it finds or builds the library' },
  { place: 'bin/start-bundles.mjs', effects: ['processes', 'time'], because: 'it finds or builds the bundles' },
  { place: 'app/bundles/', effects: ['files', 'time'], because: 'it reads the sources and writes the bundles' },
  { place: 'runtime/threads/bundle-file.ts', effects: ['files'], because: 'it reads a bundle' },
  {
    place: 'runtime/threads/code-cache.ts',
    effects: ['files', 'time'],
    because: 'it saves compiled code, before a clock exists',
  },
  { place: 'bin/build-library.mjs', effects: ['files'], because: 'it writes the library as JavaScript' },
  { place: 'bin/cache-directory.mjs', effects: ['files'], because: 'it creates and checks the code cache' },
  {
    place: 'bin/strip-types.mjs',
    effects: ['files', 'threads'],
    because: 'it loads and caches sources in each thread',
  },
];
