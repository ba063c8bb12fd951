import type { MethodTable } from '../call.ts';

export const originMethods: MethodTable = {};
