/** The recipients of a campaign. Each has a number, so that a million of them can be checked off in little memory. */
import { outboundDomain } from '../peers/outbound.ts';

/** Recipients `first` to `first + count - 1`, spread over `domains` domains. */
export interface Batch {
  readonly first: number;
  readonly count: number;
  readonly domains: number;
}

/** A prime, so that the suppressed recipients are spread over the domains. */
const suppressedEvery = 101;

const addressOf = (number: number, domains: number): string => `r${number}@${outboundDomain(number % domains)}`;

/** NaN for any other address. */
export const numberOf = (address: string): number => Number(/^r(\d+)@/.exec(address)?.[1]);

export const addressesOf = ({ first, count, domains }: Batch): string[] =>
  Array.from({ length: count }, (_, i) => addressOf(first + i, domains));

/** The list holds every 101st recipient, until it has `size` entries. */
export class SuppressionList {
  readonly size: number;

  constructor(size: number) {
    this.size = size;
  }

  /** No recipient from this number on is suppressed. */
  get end(): number {
    return this.size * suppressedEvery;
  }

  has(number: number): boolean {
    return number % suppressedEvery === 0 && number < this.end;
  }

  /** One address per line. */
  text(domains: number): string {
    return Array.from({ length: this.size }, (_, i) => `${addressOf(i * suppressedEvery, domains)}\n`).join('');
  }
}
