/** What each node tells the others at every check, and how they agree on the one that notifies. It is sent between nodes: add only. */
import { z } from 'zod';
import { alertSchema, ledgerSchema } from './ledger.ts';

/** The counts are totals since the node started. A level is absent while it is unknown. */
const readingSchema = z.object({
  counts: z.object({
    bounced: z.number(),
    finished: z.number(),
    errors: z.number(),
    requests: z.number(),
    inDoubt: z.number(),
  }),
  levels: z.record(z.string(), z.number()),
});

const candidateSchema = z.object({ node: z.string(), startedMs: z.number(), isWitness: z.boolean() });

const bulletinSchema = z.object({
  /** Null while the node stops, or has no settings. */
  candidate: candidateSchema.nullable(),
  /** The best candidate that this node reaches itself. */
  best: candidateSchema.nullable(),
  ledger: ledgerSchema,
  reading: readingSchema.nullable(),
  canary: z.object({ state: z.string(), error: z.string() }),
  /** From the notifier only: the conditions that have not lasted long enough to fire, and the receivers that fail. */
  pending: z.array(alertSchema),
  failures: z.array(z.object({ receiver: z.string(), error: z.string() })),
});

export type Reading = z.infer<typeof readingSchema>;
export type Candidate = z.infer<typeof candidateSchema>;
export type Bulletin = z.infer<typeof bulletinSchema>;

export function parseJson<Value>(schema: z.ZodType<Value>, text: string): Value | null {
  try {
    return schema.safeParse(JSON.parse(text)).data ?? null;
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    throw error;
  }
}

export const parseBulletin = (text: string): Bulletin | null => parseJson(bulletinSchema, text);

/**
 * Prefers the node that has run longest, so a node that returns, or crashes repeatedly, never takes the role. Each node reports its own
 * start time, so all agree even if their clocks differ.
 */
export function bestOf(candidates: readonly (Candidate | null)[]): Candidate | null {
  const sorted = candidates
    .filter((candidate) => candidate !== null)
    .sort(
      (a, b) => Number(a.isWitness) - Number(b.isWitness) || a.startedMs - b.startedMs || (a.node < b.node ? -1 : 1),
    );
  return sorted[0] ?? null;
}
