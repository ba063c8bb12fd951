/** Counts and describes the backups of a library cluster, whose actors the commands do not know. */
import { type OperationError, refused } from '../../base/errors.ts';
import { formatPlural } from '../../cli/units.ts';
import type { BackupSummary } from '../repository/protocol.ts';
import type { BackupApplication } from '../source.ts';
import { RawInventoryBuilder } from './inventory.ts';
import type { Application, Server } from './server.ts';

export const applicationFor = (name: BackupApplication, server: Server): Application =>
  name === 'library' ? libraryApplication : server.application;

export const libraryRestoreIncomplete = (id: string): OperationError =>
  refused('restoreIncomplete', {
    problem: `Backup ${id} is damaged. Everything that is intact was restored, and the node can be started.`,
    fix: 'if the actors must agree with each other, restore an older backup into another directory with --backup ID.',
  });

function contentsOf({ inventory }: BackupSummary): string {
  const count = (topic: string): number => inventory[topic]?.count ?? 0;
  return [
    formatPlural(count('rows'), 'row'),
    formatPlural(count('timers'), 'timer'),
    formatPlural(count('notices'), 'pending notice'),
    formatPlural(count('deadLetters'), 'dead letter'),
  ].join(', ');
}

export const libraryApplication: Application = {
  dataNoun: 'rows',
  secrets: 'all rows',
  listedTopics: ['rows', 'timers'],
  inventoryBuilder: () => new RawInventoryBuilder(),
  writtenContents: contentsOf,
  restoredContents: contentsOf,
  givenBackReport: (list) => ({
    comparedWith: null,
    ...list,
    unknown: ['The rows of a library cluster are not compared.'],
  }),
  restoreAdvice({ isStoreEncrypted, isRehearsal }) {
    const key = isStoreEncrypted ? ', and the store key in config' : '';
    return [
      `Start your program with this directory as data${key}. Pass no seeds and no token.`,
      'Pending notices and due timers then run. Other nodes join with empty directories and a new token.',
      isRehearsal
        ? 'REHEARSAL: This is a test cluster. It runs no effects and makes no backups, and it cannot become a real one.'
        : 'Pending effects run too, and call your services. For a test, restore with --rehearsal.',
    ];
  },
  salvageAdvice: (from) => [
    `Its shards may end at different moments. To read them, run: ringpost restore ${from} --data DIR`,
  ],
  salvageIncomplete(summary, corruptShards) {
    const logs = corruptShards.map((shard) => `the log of shard ${shard}`);
    const corrupt = [...logs, ...(summary.omitted.length === 0 ? [] : ['the listed rows'])].join(', ');
    return refused('backupIncomplete', {
      problem: `Backup ${summary.id} was written without this corrupt data: ${corrupt}.`,
      fix: 'keep this data directory, and salvage another stopped node.',
    });
  },
};
