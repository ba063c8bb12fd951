/**
 * The phrases that process tests must match because no exit code, error code, JSON field or log field carries the fact.
 * After rewording one of these messages, change it here.
 */
export const wording = {
  quickstartReady: /another terminal/,
  waitingForNodes: /wait(s|ing) for (the )?other/,
  settingDeferred: (key: string): RegExp => new RegExp(`${key} will be set when enough other nodes are running`),
  corruption: /damaged|checksum|corrupt/i,
  diskFailure: /durable|disk/i,
  connectionLimit: /too many|\(closed\)/i,

  leavePlan: /\d+ replicas to create/,
  dryRun: /Nothing was changed/,
  hasLeft: (node: string): RegExp => new RegExp(`^${node} has left the cluster`),
  isRemoved: (node: string): RegExp => new RegExp(`${node} was removed\\. All shards have their replicas`),
  emptyShards: /would start EMPTY:\n {2}\d/,
  alreadyPromoted: /finished at/,

  localClusterReady: /Press Ctrl-C/,
  localClusterPids: /process (\d+) {2}SMTP/g,
  localNodeKilled: /SIGKILL\. 2 nodes are still running\. Restart it with: /,
  newPassword: /shown only once\): \S+/,
  passwordUnchanged: /password is unchanged/,
} as const;
