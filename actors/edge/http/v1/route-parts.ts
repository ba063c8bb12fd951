/** OpenAPI fragments shared by all routes. */
import type { z } from '@hono/zod-openapi';

export const json = <Schema extends z.ZodType>(schema: Schema) => ({ content: { 'application/json': { schema } } });
export const security = [{ basic: [] }, { bearer: [] }];
/** Statuses that each of them may answer: who asks, and whether there is room. */
export const always = [401, 403, 429, 503] as const;
