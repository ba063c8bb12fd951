/** Runs Sisimai 4 (Debian's libsisimai-perl) as the reference for the evaluation. */
import { execFileSync } from 'node:child_process';

export interface ReferenceRecipient {
  readonly address: string;
  readonly reason: string;
  /** 0 for a hard bounce, 1 for a soft one, and -1 for complaints, automatic replies and deliveries. */
  readonly softbounce: number;
}

const script = String.raw`
  use Sisimai; use JSON::PP;
  while (my $path = <STDIN>) {
    chomp $path;
    my @found = map { +{ address => lc $_->recipient->address, reason => $_->reason,
      softbounce => 0 + $_->softbounce } } @{ Sisimai->make($path, delivered => 1) || [] };
    print JSON::PP->new->ascii->encode(\@found), "\n";
  }`;

/** Returns the recipients of each file, in the order of `paths`. */
export function referenceResults(paths: readonly string[]): ReferenceRecipient[][] {
  const input = paths.map((path) => `${path}\n`).join('');
  const output = execFileSync('perl', ['-e', script], { input, encoding: 'utf8', maxBuffer: 2 ** 28, stdio: 'pipe' });
  return output
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as ReferenceRecipient[]);
}
