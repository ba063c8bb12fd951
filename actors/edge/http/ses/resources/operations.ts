/** The operations on stored resources. */
import type { SesOperation } from '../operation.ts';

export const resourceOperations: readonly SesOperation[] = [];
