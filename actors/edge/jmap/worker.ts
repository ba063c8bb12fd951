/** The entry file of the JMAP thread, which parses requests, runs methods and decodes blobs, so that probes and alerts never wait. */
import { systemClock as clock } from '../../../runtime/base/clock.ts';
import { systemRandom as random } from '../../../runtime/base/random.ts';
import { threadLogger } from '../../../runtime/observe/logger.ts';
import { runSideThread } from '../../../runtime/threads/side-thread.ts';
import { sendingParts } from '../sending-parts.ts';
import { jobHandler } from './jobs.ts';
import type { JmapThreadConfig, Job, JobReply } from './protocol.ts';

runSideThread<JmapThreadConfig & { readonly logLevel: string }, Job, JobReply>((core, config, name) => {
  const { hostname, messageBytesMax, ownOrigin, logLevel } = config;
  const log = threadLogger(name, logLevel);
  const common = { core, clock, random, hostname };
  return jobHandler({
    ...common,
    ...sendingParts(common, log, name, ownOrigin),
    messageBytesMax,
    bug: (what, error) => log.error({ err: error }, what),
  });
});
