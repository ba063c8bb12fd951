/** The help of the backup commands on the directory of a library node, which has no mail and no second target. */
import type { BackupHelp } from './backup-cli.ts';

const target = '/mnt/backup/app --key-file backup.key';

export const libraryHelp: BackupHelp = {
  create: {
    details:
      'The backup is one consistent state of all actors, and contains every command that was acknowledged before it began. ' +
      'Without a key, anyone who can read the target can read all rows.',
    examples: [`ringpost backup create --data ./data --to ${target}`],
  },
  list: { examples: [`ringpost backup list --from ${target}`] },
  prune: { examples: [`ringpost backup prune --from ${target} --keep daily=7,weekly=4`] },
  verify: {
    details:
      'Reads every object at the target, restores one backup into a scratch directory, and compares rows, timers and notices ' +
      'with the manifest. It runs no handler and needs no node. The exit status is 1 if anything is damaged.',
    examples: [`ringpost backup verify --from ${target}`],
  },
  salvage: {
    details:
      'Use it when a node has data that its cluster has lost. The target must have no backups yet. The backup has only the ' +
      'shards of that node, and they may end at different moments.',
    examples: ['ringpost backup salvage --data ./data --to /mnt/backup/salvage --key-file backup.key'],
  },
  restore: {
    details:
      'The directory must be empty. Open it with startNode. Other nodes then join with empty directories, and the nodes of the ' +
      'lost cluster are rejected. The new store is encrypted only with a store key, such as --set store.keyFile=FILE.',
    examples: [`ringpost restore --from ${target} --data ./restored`],
  },
  secondOptions: [],
  exactOptions: [],
  rehearsalOptions: [
    { flags: '--rehearsal', summary: 'make a node for tests, which runs no effects and makes no backups' },
  ],
};
