/**
 * The commands that a majority acknowledges even with `copies.durability = regions`. They store no mail, and the operator needs
 * them while a region is lost: to start a node, sign in, make a backup and change the level.
 */
import type { ActorKind } from '../runtime/actor/actor.ts';
import { auditLogs } from './operations/audit-log/protocol.ts';
import { backupSchedule } from './operations/backup/protocol.ts';
import { loginFailures } from './directory/login-failures/protocol.ts';
import { clusterSettings, type SettingsCommand } from './base/settings/protocol.ts';
import { signIns } from './directory/sign-in/protocol.ts';

type Rule = NonNullable<ActorKind['needsOnlyMajority']>;

const all: Rule = () => true;

const isSeedOrCopies: Rule = (given) => {
  const command = given as SettingsCommand;
  return command.kind === 'seed' || (command.kind === 'set' && command.key.trim().startsWith('copies.'));
};

export const majorityCommands: ReadonlyMap<string, Rule> = new Map<string, Rule>([
  // A remote operator's change is recorded before it runs.
  [auditLogs.kind, all],
  [backupSchedule.kind, all],
  // Logins go on, so their failures must still be counted.
  [loginFailures.kind, all],
  [clusterSettings.kind, isSeedOrCopies],
  [signIns.kind, all],
]);
