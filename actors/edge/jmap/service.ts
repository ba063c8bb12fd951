/** Starts the JMAP thread when the HTTP thread asks for it. */
import type { Clock } from '../../../runtime/base/clock.ts';
import { scaledToMemory } from '../../../runtime/base/memory.ts';
import type { Service } from '../../../runtime/node/service.ts';
import type { Logger } from '../../../runtime/observe/logger.ts';
import type { CoreTarget } from '../../../runtime/threads/core-target.ts';
import type { Port, SideThreadHost } from '../../../runtime/threads/side-thread.ts';
import { connectJmap, type JmapThreadConfig, jmapThreadName } from './protocol.ts';

const heapMegabytes = { min: 256, max: 1_024 } as const;

export function jmapService(
  entry: URL,
  clock: Clock,
  log: Logger,
  logLevel: string,
  dnsServers: readonly string[],
): Service {
  const target = Promise.withResolvers<CoreTarget>();
  const heapMegabytesMax = Math.max(heapMegabytes.min, scaledToMemory(heapMegabytes.max));
  let host: SideThreadHost | undefined;
  const connect = async (config: JmapThreadConfig): Promise<Port> => {
    const code = await import('../../../runtime/threads/side-thread.ts');
    host ??= new code.SideThreadHost({ name: jmapThreadName, entry, clock, log, heapMegabytesMax });
    return await host.connect(await target.promise, { ...config, logLevel, dnsServers });
  };
  return {
    inspections: [connectJmap.handledBy(connect)],
    start: (_core, started) => target.resolve(started),
    detach: async () => await host?.stop(),
  };
}
