/** The table of scenarios. To add one: a file here, and a row. */
import { accountChanges } from './account-changes.ts';
import { accountLists } from './account-lists.ts';
import { accountsScale } from './accounts-scale.ts';
import { actors } from './actors.ts';
import { campaign } from './campaign.ts';
import { clusterIdle } from './cluster-idle.ts';
import { clusterLatency } from './cluster-latency.ts';
import { clusterOverload } from './cluster-overload.ts';
import { clusterScaling } from './cluster-scaling.ts';
import { cost, replicationCost } from './cost.ts';
import { calendarPages } from './calendar-pages.ts';
import { dav } from './dav.ts';
import { directory } from './directory.ts';
import { emulationCheck } from './emulation-check.ts';
import { everyday } from './everyday.ts';
import { failover } from './failover.ts';
import { footprint } from './footprint.ts';
import { groups } from './groups.ts';
import { idleConnections, imapIdle } from './idle-connections.ts';
import { idleGroups } from './idle-groups.ts';
import { imap } from './imap.ts';
import { imapLarge } from './imap-large.ts';
import { jmap } from './jmap.ts';
import { backup, largeStore } from './large-store.ts';
import { logins } from './logins.ts';
import { logShipping } from './log-shipping.ts';
import { mailboxScale } from './mailbox-scale.ts';
import { manyUsers } from './many-users.ts';
import { messageWork } from './message-work.ts';
import { objectStorage } from './object-storage.ts';
import { queueScale } from './queue-scale.ts';
import { rebalance } from './rebalance.ts';
import { restart } from './restart.ts';
import { roundTrips } from './round-trips.ts';
import { rules } from './rules.ts';
import type { Scenario } from './scenario.ts';
import { slowDisk } from './slow-disk.ts';
import { smallMachine } from './small-machine.ts';
import { search, searchBurst } from './search.ts';
import { smtpChecks } from './smtp-checks.ts';
import { smtpIn } from './smtp-in.ts';
import { smtpMix } from './smtp-mix.ts';
import { smtpOut } from './smtp-out.ts';
import { storageCpu, storageDisk } from './storage.ts';
import { standby } from './standby.ts';
import { webmail } from './webmail.ts';

export const scenarios: ReadonlyMap<string, Scenario> = new Map([
  ['cost', cost],
  ['replication-cost', replicationCost],
  ['everyday', everyday],
  ['footprint', footprint],
  ['many-users', manyUsers],
  ['actors', actors],
  ['smtp-in', smtpIn],
  ['smtp-checks', smtpChecks],
  ['smtp-mix', smtpMix],
  ['rules', rules],
  ['smtp-out', smtpOut],
  ['campaign', campaign],
  ['groups', groups],
  ['mailbox-scale', mailboxScale],
  ['accounts-scale', accountsScale],
  ['account-changes', accountChanges],
  ['account-lists', accountLists],
  ['imap', imap],
  ['imap-large', imapLarge],
  ['imap-idle', imapIdle],
  ['search', search],
  ['search-burst', searchBurst],
  ['jmap', jmap],
  ['dav', dav],
  ['calendar-pages', calendarPages],
  ['webmail', webmail],
  ['logins', logins],
  ['log-shipping', logShipping],
  ['directory', directory],
  ['restart', restart],
  ['queue-scale', queueScale],
  ['idle-connections', idleConnections],
  ['idle-groups', idleGroups],
  ['cluster-latency', clusterLatency],
  ['cluster-scaling', clusterScaling],
  ['emulation-check', emulationCheck],
  ['failover', failover],
  ['slow-disk', slowDisk],
  ['cluster-overload', clusterOverload],
  ['cluster-idle', clusterIdle],
  ['message-work', messageWork],
  ['round-trips', roundTrips],
  ['standby', standby],
  ['rebalance', rebalance],
  ['small-machine', smallMachine],
  ['backup', backup],
  ['large-store', largeStore],
  ['object-storage', objectStorage],
  ['storage-disk', storageDisk],
  ['storage-cpu', storageCpu],
]);
