/** Runs admin steps on the core thread. Only `quickstart` and `setup` load this file and its cryptography. */
import { localCaller } from '../../access/caller.ts';
import { systemClock } from '../../../runtime/base/clock.ts';
import { systemRandom } from '../../../runtime/base/random.ts';
import { clientServicesOf } from '../../edge/client-services.ts';
import { dnsServersOf } from '../../../runtime/config/host-ports.ts';
import type { CoreApi } from '../../../runtime/threads/core-api.ts';
import { hashPassword, requirePasswordHash } from '../../account/password.ts';
import { makeKeyPair } from '../../dkim/key-pair.ts';
import { isOpenToMail, type MailConfig } from '../../edge/config.ts';
import { type QuickstartOptions, quickstart } from '../quickstart.ts';
import type { AdminContext } from '../admin-context.ts';

/** Creates the first domain and account unless they exist, and returns the instructions to print. */
export async function createFirstAccount(
  core: CoreApi,
  config: MailConfig,
  options: Pick<QuickstartOptions, 'address' | 'program'>,
): Promise<string> {
  const { data, smtp, imap, imaps, http } = config;
  const { text } = await quickstart(localContext(core, config, 'quickstart'), {
    ...options,
    smtp: smtp.listen[0] ?? { host: '127.0.0.1', port: 25 },
    imap: imap.listen[0] ?? imaps.listen[0] ?? null,
    http: http.listen[0] ?? null,
    dataDirectory: data,
  });
  return text;
}

/** Returns the context for admin steps that `command` runs in the process of the node. */
export function localContext(core: CoreApi, config: MailConfig, command: string): AdminContext {
  return {
    core,
    caller: localCaller,
    principal: { kind: 'operator', id: command },
    clock: systemClock,
    random: systemRandom,
    hostname: config.hostname,
    dnsServers: dnsServersOf(config),
    clientServices: clientServicesOf(config),
    isOpenToMail: isOpenToMail(config.smtp.listen),
    hashPassword,
    checkPasswordHash: requirePasswordHash,
    makeKeyPair,
  };
}
