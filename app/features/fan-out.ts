/** The delivery of posts to the members of groups. */
import type { Feature } from '../feature.ts';

export default {
  kinds: async () => [(await import('../../actors/delivery/fan-out/fan-out.ts')).fanOut],
  rowKeys: {
    'fan-out': {
      hashes: 'the members that a post has reached, salted, and the domains among its members',
      parameters: 'destination groupId mailId runId',
    },
  },
  restore: { 'fan-out': async () => (await import('../../actors/delivery/fan-out/restore.ts')).fanOutRestore },
  metrics: async () => [(await import('../../actors/delivery/fan-out/service.ts')).fanOutMetrics],
  async topics() {
    const { announcedKeys } = await import('../topics.ts');
    const { announceMs, fanOutDueTopic, fanOuts } = await import('../../actors/delivery/fan-out/protocol.ts');
    return { [fanOutDueTopic]: announcedKeys(fanOuts, 2 * announceMs) };
  },
  async service({ config, isWitness, clock, log }) {
    if (isWitness) return null;
    const { FanOutService } = await import('../../actors/delivery/fan-out/service.ts');
    const { ownOriginOf } = await import('../../actors/base/config/config.ts');
    const { dnsServersOf } = await import('../../runtime/config/host-ports.ts');
    const worker = { dnsServers: dnsServersOf(config), logLevel: config.log.level, ownOrigin: ownOriginOf(config) };
    return new FanOutService({ clock, log, config: worker });
  },
  runsInRehearsal: true,
  lifeCycle:
    'A post is kept until its members have it. Hashes of the members that it has reached are kept for another day.',
} satisfies Feature;
