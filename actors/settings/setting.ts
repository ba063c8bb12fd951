/** The declaration of one cluster-wide setting. */
import type { SettingKind } from './setting-kinds.ts';

export interface Setting {
  readonly is: SettingKind;
  readonly byDefault: string;
  /** What it does, and what turning it up or down costs. */
  readonly does: string;
  /** What a principal needs to change it. */
  readonly permission: string;
}

/** The permission that changes an ordinary setting. */
export const permission = 'settings.write';
