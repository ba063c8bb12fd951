/**
 * The phrases that process tests must match because no exit code, error code, JSON field or log field carries the fact.
 * After rewording one of these messages, change it here.
 */
export const wording = {
  quickstartReady: /Send it a mail/,
  waitingForNodes: /This node runs and waits for the others/,
  settingDeferred: (key: string): RegExp => new RegExp(`${key} will be set when enough other nodes are running`),
  corruption: /damaged|checksum|corrupt/i,
  diskFailure: /durable|disk/i,
  connectionLimit: /too many|\(closed\)/i,

  leavePlan: /This node leaves: \d+ copies to make/,
  dryRun: /Nothing was changed/,
  hasLeft: (node: string): RegExp => new RegExp(`^${node} has left the cluster`),
  isRemoved: (node: string): RegExp => new RegExp(`${node} is removed, and all shards have their copies`),
  emptyShards: /would begin EMPTY:\n {2}\d/,
  alreadyPromoted: /was done at/,

  localClusterReady: /Ctrl-C stops all\./,
  localClusterPids: /process (\d+) {2}SMTP/g,
  localNodeKilled: /was ended by SIGKILL\. The others go on\. Start it again: /,
  newPassword: /shown only now: \S+/,
  passwordUnchanged: /Its password stays as it is/,
} as const;
