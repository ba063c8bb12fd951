/** What the commands and states of the cluster mean for mail. The cluster itself words them for any actors. */

export const clusterWording = {
  help: {
    drain: {
      summary: 'Move leadership away and refuse new connections',
      details:
        'New SMTP sessions get 421 and /readyz returns 503. The clients of a load balancer are admitted for balancer.drainDelayMs ' +
        'more. IMAP sessions are then closed over imap.drainMs, and the command waits for that. Other sessions continue, and ' +
        'replicas stay in place. The node starts no ' +
        'outbound attempts, and the command waits up to shutdown.graceMs for replies to messages already sent. The drain lasts until ' +
        '"ringpost undrain" or a restart. Until then the node does not become a leader, even if all other nodes fail. SIGTERM drains a ' +
        'node automatically.',
      examples: ['ringpost drain', 'ringpost drain --data /var/lib/ringpost && systemctl stop ringpost'],
    },
    undrain: { summary: 'Accept connections and lead shards again after a drain' },
    promote: { summary: 'Recover from permanent loss of quorum (may lose mail)' },
  },
  promotionRisks: {
    ofSeveral: ['If that replica is behind, outbound mail that was already delivered may be delivered again.'],
    ofLag: [
      'If the latest writes are lost, repeat recent removals and disablings, password resets, revocations and legal holds.',
    ],
    ofLoss: [
      '--accept-loss permanently discards the missing mail, accounts, addresses, domains and settings.',
      'Mail for a lost domain, address or mailbox is rejected permanently (5xx). Lost settings return to their defaults.',
      'Block port 25 until you have repeated every "ringpost set", "domain add", "account add" and "address add".',
      'Do not remove accounts first: "account add" finds the remaining mail, unless both the domain and the address were lost.',
    ],
  },
};

/** The fix for damage that no other node can repair. */
export const restoreAdvice = '"ringpost mailbox restore" or "ringpost restore" can bring the data back from a backup.';

/** The work that waits while the time of a node is not confirmed. */
export const delayedByClock =
  'scheduled mail, bounces by age, and the removal of deleted mail, old backups, objects and logs';

export const rehearsalNotice =
  'This is a test cluster. It changes nothing outside itself, and sends mail only to rehearsal.recipients.';
