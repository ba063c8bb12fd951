/** The help of the backup commands of a mail server. */
import type { BackupHelp } from '../../../../runtime/backup/commands/backup-cli.ts';
import { secondOption } from '../../../../runtime/backup/commands/target-options.ts';

export const mailHelp: BackupHelp = {
  create: {
    details:
      'The backup contains every message that was accepted before it began. Message bodies that are already at the target ' +
      'are not sent again, so an interrupted backup continues when you repeat the command. Without a key, anyone who can ' +
      'read the target can read all mail, DKIM keys and password hashes.',
    examples: [
      'ringpost backup create --to /mnt/backup/ringpost --key-file backup.key',
      'ringpost backup create --to s3://backups/mail --s3-endpoint https://s3.example.net --key-file backup.key',
      'ringpost backup create --rate 10M',
    ],
  },
  list: {
    examples: ['ringpost backup list', 'ringpost backup list --from /mnt/backup/ringpost --key-file backup.key'],
  },
  prune: {
    examples: [
      'ringpost backup prune --dry-run',
      'ringpost backup prune --from /mnt/backup/ringpost --key-file backup.key --keep daily=7,weekly=4',
    ],
  },
  salvage: {
    details:
      'Use it when a node has mail that its cluster has lost, after a reverted disk snapshot or a promotion. "ringpost mailbox ' +
      'restore --from TARGET" then adds the missing messages to the cluster. The target must have no backups yet. The backup ' +
      'has only the shards of that node, and no message that was moved to object storage. No backup setting applies.',
    examples: ['ringpost backup salvage --data /var/lib/ringpost --to /mnt/backup/salvage --key-file backup.key'],
  },
  verify: {
    details:
      'Reads every object at the target, restores one backup into a scratch directory, checks every message body, and ' +
      'compares accounts, folders, UIDs, flags and the queue with the manifest. It opens no port and sends no mail. ' +
      'With --from, no node is needed. The exit status is 1 if anything is damaged.',
    examples: [
      'ringpost backup verify',
      'ringpost backup verify --from /mnt/backup/ringpost --key-file backup.key --scratch /mnt/scratch',
    ],
  },
  restore: {
    details:
      'Use it when the whole cluster is lost. The directory must be empty. Other nodes then join with empty directories, ' +
      'and the nodes of the lost cluster are rejected. The outbound queue is held until you release it. ' +
      'Access that was withdrawn before the newest backup stays withdrawn. Other things that were taken away by then are ' +
      'listed, each with the command that takes it away again. A damaged backup ' +
      'restores all that is intact, lists the rest, and exits with status 1. Configuration keys given with --set are saved ' +
      'in DIR/ringpost.toml. The new store is encrypted only with a store key, such as --set store.keyFile=FILE. ' +
      'The backup of a program that uses ringpost/runtime becomes a directory for startNode.',
    examples: [
      'ringpost restore --from /mnt/backup/ringpost --key-file backup.key --data /var/lib/ringpost',
      'ringpost restore --from /mnt/backup/ringpost --key-file backup.key --at 2h --data /var/lib/ringpost',
      'ringpost restore --rehearsal --from /mnt/backup/ringpost --key-file backup.key --data /var/tmp/rehearsal',
      'ringpost restore --from s3://backups/mail --s3-endpoint https://s3.example.net --data ./data --set mesh.listen=:2580',
    ],
  },
  secondOptions: [secondOption],
  exactOptions: [{ flags: '--exact', summary: 'also bring back the access that a newer backup shows to be withdrawn' }],
  rehearsalOptions: [
    {
      flags: '--rehearsal',
      summary: 'make a node for tests, which changes nothing outside its cluster',
    },
  ],
};
