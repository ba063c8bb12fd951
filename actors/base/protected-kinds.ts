/** The kinds of the mail server that an operator's `actor pause` and `actor cancel` must leave alone. */
import type { ActorKind } from '../../runtime/actor/actor.ts';

/** An operator needs these to sign in and to resume, or every node needs them to serve. */
const protectedActors: readonly string[] = [
  'audit-log',
  'backup-schedule',
  'certificates',
  'impacts',
  'login-failures',
  'object-keys',
  'object-owner',
  'operators',
  'provider-logout',
  'settings',
  'sign-in',
];

/** Without their timers, accepted mail or a started change would stay where it is, even after the dead letter is dropped. */
const protectedTimers: readonly string[] = [
  'account',
  'address',
  'changes',
  'collections',
  'delivery-domain',
  'fan-out',
  'held-mail',
  'mailbox',
  'scheduled-mail',
  'spool',
];

export function withProtection(kind: ActorKind): ActorKind {
  if (protectedActors.includes(kind.kind)) return { ...kind, control: { protects: 'actor' } };
  return protectedTimers.includes(kind.kind) ? { ...kind, control: { ...kind.control, protects: 'timers' } } : kind;
}
