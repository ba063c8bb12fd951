/**
 * A restore keeps the second factors, apart from those that a newer backup has withdrawn. It drops sessions and links, because they
 * may have been revoked or used after the backup.
 */
import type { ActorRestore, LaterActor, RestoredActor } from '../../../runtime/backup/restore/protocol.ts';
import type { RestoredAccount } from '../account/protocol.ts';
import { passkeysKey, recoveryKey, totpKey, type TotpRow } from './factors.ts';
import { blockedUser, type Passkey } from './protocol.ts';
import { linkPrefix, sessionPrefix } from './sessions.ts';
import { challengeKey, identityKey } from './sign-in.ts';

export const signInRestore = (accounts: ReadonlyMap<string, RestoredAccount>): ActorRestore => ({
  compares: [totpKey, passkeysKey, recoveryKey, identityKey],
  includesNewActors: true,
  async actor(actor) {
    for (const prefix of [sessionPrefix, linkPrefix]) {
      for await (const { key } of actor.rows([prefix])) actor.delete(key);
    }
    if (actor.get(challengeKey) !== undefined) actor.delete(challengeKey);

    const [realm, id = ''] = actor.key.split(':');
    const name = realm === 'operator' ? `Operator with the id ${id}` : accounts.get(id)?.address;
    if (actor.later !== undefined && name !== undefined) restrict(actor, actor.later, name);
  },
});

function restrict(actor: RestoredActor, later: LaterActor, name: string): void {
  const identity = later.get<{ readonly user: string }>(identityKey);
  if (identity?.user === blockedUser && actor.get<typeof identity>(identityKey)?.user !== blockedUser) {
    actor.put(identityKey, identity);
    later.carriedOver(`${name}: single sign-on is blocked.`);
  }

  // Unlike a passkey, an authenticator app gives no access without the password.
  const totp = later.get<TotpRow>(totpKey);
  if (totp !== undefined && totp.key !== actor.get<TotpRow>(totpKey)?.key) {
    actor.put(totpKey, totp);
    later.carriedOver(`${name}: the newer authenticator app is required.`);
  }

  const codes = actor.get<readonly string[]>(recoveryKey);
  const unused = later.get<readonly string[]>(recoveryKey) ?? [];
  if (codes !== undefined)
    actor.put(
      recoveryKey,
      codes.filter((code) => unused.includes(code)),
    );

  const before = actor.get<readonly Passkey[]>(passkeysKey) ?? [];
  const now = later.get<readonly Passkey[]>(passkeysKey) ?? [];
  const isIn = (list: readonly Passkey[], { id, rpId }: Passkey): boolean =>
    list.some((each) => each.id === id && each.rpId === rpId);
  if (!now.every((each) => isIn(before, each))) later.undone(`${name}: a newer passkey must be added again.`);
  if (before.every((each) => isIn(now, each))) return;
  // It then fits no site. Deleting the last factor would make the password sufficient.
  actor.put(
    passkeysKey,
    before.map((each) => (isIn(now, each) ? each : { ...each, rpId: 'revoked.invalid' })),
  );
  later.carriedOver(`${name}: a removed passkey is invalid.`);
}
