/** Configuration keys that describe a node and bound its failure detection, and the type of all configuration that the cluster reads. */
import { badConfigValue } from '../../runtime/config/codes.ts';
import { flag, milliseconds, oneOf, text, trimmed } from '../../runtime/config/fields.ts';
import { type ConfigOf, configPart } from '../../runtime/config/schema.ts';
import type { RuntimeConfig } from '../../runtime/node/config.ts';
import type { discoveryConfig } from '../discovery/config.ts';
import type { MeshConfig } from '../mesh/config.ts';
import { type LivenessSettings, livenessSettings } from './liveness/settings.ts';

const label = {
  tidy: trimmed,
  pattern: /^[\w.-]{0,255}$/,
  form: 'up to 255 letters, digits, dots, hyphens and underscores, or empty',
};

export const memberConfig = configPart({
  keys: (machine) => ({
    node: {
      region: text({
        ...label,
        default: '',
        does:
          'Region of this node, such as a data centre or a cloud region. Replicas are spread over regions first, then ' +
          'over the zones and hosts in each, so that the cluster can survive the loss of a region. Set it on all nodes ' +
          'or on none. A change takes effect when the node restarts, and can move replicas.',
      }),
      zone: text({
        ...label,
        default: '',
        does:
          'Failure domain of this node, such as a rack, a room or an availability zone. Replicas are spread over zones ' +
          'when there are several. Replicas in distant zones add their round-trip time to each write.',
      }),
      host: text({
        ...label,
        default: machine.hostname.slice(0, 64),
        defaultText: 'the host name of the machine',
        does:
          'Physical machine that this node runs on. Two replicas of a shard are never placed on one host while ' +
          'other hosts are available. Give the same value to nodes or virtual machines that share a machine.',
      }),
      keepsMail: flag({
        default: 'true',
        does:
          'Whether this node stores replicas. With false it only serves clients for the cluster: its disk can be ' +
          'small and its failure loses no replica, but other nodes must store the data.',
      }),
    },
    join: {
      role: oneOf({
        default: 'full',
        values: ['full', 'witness', 'standby'],
        does:
          'Role in which a new node joins at its first start, with a token in RINGPOST_JOIN_TOKEN. It has no effect on ' +
          'an existing node or on "ringpost join", which has --witness and --standby.',
      }),
      clusterDefaults: flag({
        default: 'false',
        does:
          'Whether a node that joins at its first start copies the listeners of a member, listens for nodes on :2580 ' +
          'and encrypts its store, as with "ringpost join --cluster-defaults". It requires hostname.',
      }),
    },
    failureDetection: {
      timeoutMsMin: milliseconds({
        default: livenessSettings.silenceMs,
        min: 300,
        max: 10_000,
        does:
          'Shortest silence after which this node considers another node down. The timeout has this value on a ' +
          'healthy LAN, and grows by itself with round trip, jitter and load. Raise it if nodes freeze now and then, ' +
          'as virtual machines do during snapshots. Failover after a partition or power loss then takes longer.',
      }),
      timeoutMsMax: milliseconds({
        default: livenessSettings.silenceMsMax,
        min: 300,
        max: 60_000,
        does:
          'Longest silence that this node tolerates from another node, however slow the link or the machines are. ' +
          'A lower value speeds up failover on lossy links, at the risk of needless elections. It must be well above ' +
          'the longest round trip, or the nodes consider each other down and accept no writes.',
      }),
    },
  }),
  check({ failureDetection: { timeoutMsMin, timeoutMsMax } }) {
    if (timeoutMsMin <= timeoutMsMax) return;
    throw badConfigValue({
      problem: `failureDetection.timeoutMsMin (${timeoutMsMin}) is above failureDetection.timeoutMsMax (${timeoutMsMax}).`,
      fix: 'lower the first or raise the second.',
    });
  },
});

export function livenessSettingsOf({ failureDetection }: Pick<ClusterConfig, 'failureDetection'>): LivenessSettings {
  return { ...livenessSettings, silenceMs: failureDetection.timeoutMsMin, silenceMsMax: failureDetection.timeoutMsMax };
}

export type ClusterConfig = Omit<RuntimeConfig, 'tls' | 'log'> &
  MeshConfig &
  ConfigOf<typeof discoveryConfig> &
  ConfigOf<typeof memberConfig>;
