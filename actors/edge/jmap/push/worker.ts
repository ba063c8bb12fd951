/** Entry of the worker thread that sends to push subscriptions. `service.ts` runs it only while one exists. */
import { systemClock as clock } from '../../../../runtime/base/clock.ts';
import { systemRandom as random } from '../../../../runtime/base/random.ts';
import { threadLogger } from '../../../../runtime/observe/logger.ts';
import { runEdgeWorker } from '../../../../runtime/threads/worker-main.ts';
import { dnsResolver } from '../../../base/dns/resolver.ts';
import { PushSender } from './sender.ts';

export interface PushWorkerConfig {
  readonly node: string;
  readonly hostname: string;
  readonly dnsServers: readonly string[];
  readonly logLevel: string;
}

runEdgeWorker<PushWorkerConfig>((core, { node, hostname, dnsServers, logLevel }, name) => {
  const resolver = dnsResolver({ servers: dnsServers, clock });
  const sender = new PushSender({ core, clock, random, node, hostname, resolver, log: threadLogger(name, logLevel) });
  return Promise.resolve({
    stop: () => sender.stop(),
    stats: () => Promise.resolve({}),
    reloadCertificate: () => Promise.resolve(),
  });
});
