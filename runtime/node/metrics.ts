/** Metrics of the runtime: the actor engine, the log, the store and the worker threads. */
import { latencyBounds, type MetricTable, successorOf } from '../observe/metric-table.ts';

export const runtimeMetrics = {
  counters: {
    ringpost_commands_refused_total: {
      help: 'Commands and queries that an actor or the engine rejected, by error code.',
      label: 'code',
    },
    ringpost_turns_slow_total: { help: 'Actor turns that exceeded their time limit, by actor kind.', label: 'kind' },
    ringpost_turns_interrupted_total: {
      help: 'Actor turns that the watchdog interrupted, or during which the process ended, by actor kind.',
      label: 'kind',
    },
    ringpost_core_stalls_total: {
      help: 'Times that a timer of the core thread was at least 0.5 s late, by probable cause: disk, cpu, busy or other.',
      label: 'cause',
      values: ['disk', 'cpu', 'busy', 'other'],
    },
    ringpost_dead_letters_total: {
      help: 'Notices between actors that failed permanently, by actor kind.',
      label: 'kind',
    },
    ringpost_bugs_total: { help: 'Unexpected internal errors. Each one is logged.', label: 'where', values: ['actor'] },
    ringpost_worker_crashes_total: {
      help: 'Worker threads that crashed and were restarted.',
      label: 'thread',
      values: ['edge'],
    },
  },
  histograms: {
    ringpost_commit_seconds: { help: 'Duration of a group commit, including its fsync.', bounds: latencyBounds },
    ringpost_commit_entries: {
      help: 'Log entries per group commit.',
      bounds: Array.from({ length: 11 }, (_, i) => 2 ** i),
    },
    ringpost_commit_bytes: {
      help: 'Bytes of rows written per group commit.',
      bounds: Array.from({ length: 8 }, (_, i) => 1024 * 4 ** i),
    },
    ringpost_turn_seconds: { help: 'Duration of an actor turn.', bounds: latencyBounds.map((bound) => bound / 10) },
    ringpost_event_loop_lag_seconds: {
      help: 'Delay of a timer of the core thread, measured once a second.',
      bounds: latencyBounds.slice(3),
    },
  },
  gauges: {
    ringpost_backlog_commands: { help: 'Commands waiting for their actor.' },
    ringpost_pending_bytes: { help: 'Bytes appended to the log that are not yet durable.' },
    ringpost_activations: { help: 'Actors loaded in memory.' },
    ringpost_certificate_expiry_timestamp_seconds: {
      help: 'Unix time of the earliest expiry among the certificate for the host name and the certificate files.',
    },
    ringpost_certificate_warning_timestamp_seconds: {
      help: 'Unix time from which the node reports a certificate as expiring: tls.expiryWarnDays before its end, and with ACME at most a sixth of its lifetime.',
    },
    ringpost_certificate_wrong_name: {
      help: '1 if the TLS certificate does not cover the host name. Always 0 for the generated certificate.',
    },
    ringpost_store_size_bytes: { help: 'Size of the store on disk.' },
    ringpost_store_live_bytes: {
      help: 'Part of the store that holds data. The rest is reused, or returned by "ringpost store compact".',
    },
    ringpost_store_size_bytes_max: { help: 'Maximum size of the store.' },
    ringpost_store_free_bytes: { help: 'Free space on the file system of the store.' },
    ringpost_disk_size_bytes: { help: 'Size of the file system of the store.' },
    ringpost_dead_letters_stored: { help: 'Dead letters in the shards that this node leads, counted up to 1000.' },
    ringpost_host_cpu_seconds_total: {
      help: 'Time of all CPUs of the machine, by mode: busy or idle.',
      label: 'mode',
      type: 'counter',
    },
    ringpost_host_memory_size_bytes: { help: 'Memory of the machine.' },
    ringpost_host_memory_available_bytes: {
      help: 'Memory of the machine that is free or can be reclaimed from caches.',
    },
    ringpost_host_network_received_bytes_total: {
      help: 'Bytes received by the machine or container, without loopback, bridges and tunnels. Linux only.',
      type: 'counter',
    },
    ringpost_host_network_sent_bytes_total: {
      help: 'Bytes sent by the machine or container, without loopback, bridges and tunnels. Linux only.',
      type: 'counter',
    },
  },
  derived: {
    ringpost_store_max_size_bytes: successorOf('ringpost_store_size_bytes_max', {
      help: 'Maximum size of the store.',
      type: 'gauge',
      labels: [],
    }),
  },
} as const satisfies MetricTable;

export type RuntimeMetrics = typeof runtimeMetrics;
