/** A repository rule: a claim, a function that finds violations, and the fix for them. */
import type { Repository } from './repository.ts';

export interface Finding {
  readonly path: string;
  /** From 1. */
  readonly line: number;
  readonly what: string;
}

export interface Rule {
  /** The title of the rule's test. */
  readonly claim: string;
  /** What to do about a finding. */
  readonly fix: string;
  find(repository: Repository): Finding[];
}

/** Formats one line per finding, followed by the fix. */
export function report(rule: Rule, findings: readonly Finding[]): string {
  const lines = findings.map((finding) => `  ${finding.path}:${finding.line} ${finding.what}`);
  return `Rule violated: ${rule.claim}.\n${lines.join('\n')}\nFix: ${rule.fix}`;
}
