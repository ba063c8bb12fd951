/** The operations on stored resources. */
import type { SesOperation } from '../operation.ts';
import { configurationSetOperations } from './configuration-sets.ts';
import { eventDestinationOperations } from './event-destinations.ts';
import { identityOperations } from './identities.ts';
import { suppressedDestinationOperations } from './suppressed-destinations.ts';
import { templateOperations } from './templates.ts';

export const resourceOperations: readonly SesOperation[] = [
  ...templateOperations,
  ...identityOperations,
  ...configurationSetOperations,
  ...eventDestinationOperations,
  ...suppressedDestinationOperations,
];
