/** The pages of the console, in the order of the navigation. */
import type { PageRow } from '../common/shell.ts';

export interface ConsolePage extends PageRow {
  /** The page is hidden from operators who may not call this endpoint. Null shows it to all. */
  readonly needs: string | null;
}

export const consolePages: readonly ConsolePage[] = [
  {
    path: 'security',
    title: 'Your sign-in',
    icon: 'key',
    group: 'Access',
    needs: null,
    load: async () => (await import('./pages/security.ts')).SecurityPage,
  },
];
