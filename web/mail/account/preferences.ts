/** The user's preferences. */
export interface Preferences {
  readonly isFlat: boolean;
  readonly undoSendSeconds: number;
  readonly isPlainText: boolean;
  readonly hasKeys: boolean;
  readonly theme: 'system' | 'light' | 'dark';
  /** Addresses in lower case. */
  readonly remoteSenders: readonly string[];
}

const current: Preferences = {
  isFlat: false,
  undoSendSeconds: 10,
  isPlainText: false,
  hasKeys: true,
  theme: 'system',
  remoteSenders: [],
};

export const preferences = (): Preferences => current;
export const usePreferences = (): Preferences => current;
export function startPreferences(): void {}
export function setPreferences(_patch: Partial<Omit<Preferences, 'remoteSenders'>>): void {}
export function allowRemote(_address: string, _on: boolean): void {}
