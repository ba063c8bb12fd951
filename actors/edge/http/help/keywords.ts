/**
 * The phrases with which readers describe the task or symptom of a section: error texts, and the terms of other products.
 * A word that stands for another on every page belongs in `synonyms.ts`.
 *
 * Commas separate the phrases. A phrase counts most if a query has all its words, so keep each short and about one thing.
 * A word counts more for a section that has it in several phrases.
 */
import { applicationKeywords } from './keywords/application.ts';
import { mailKeywords } from './keywords/mail.ts';
import { overviewKeywords } from './keywords/overview.ts';
import { policyKeywords } from './keywords/policy.ts';
import { serverKeywords } from './keywords/server.ts';
import { userKeywords } from './keywords/user.ts';

/** By page and anchor, as in the URL below `/help/`. */
export const keywordsByPage: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  ...applicationKeywords,
  ...mailKeywords,
  ...overviewKeywords,
  ...policyKeywords,
  ...serverKeywords,
  ...userKeywords,
};
