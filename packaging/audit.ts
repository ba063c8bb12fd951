/**
 * `npm run audit`: checks the dependencies that Ringpost ships against the advisory service of the configured npm registry.
 *
 * `npm audit` exits 1 both for a finding and for a failed request. This exits 0 for no finding, 1 for findings, and 75 if nothing was
 * checked, so that a missing service is mistaken for neither. Further arguments go to `npm audit`.
 */
import { spawnSync } from 'node:child_process';
import { repositoryRoot } from './tree.ts';

interface Advisory {
  readonly title: string;
  readonly url: string;
  readonly severity: string;
  readonly range: string;
}

interface AuditReport {
  /** A string in `via` names the affected dependency that makes this package affected. */
  readonly vulnerabilities?: Record<string, { readonly via: readonly (Advisory | string)[] }>;
  readonly message?: string;
  readonly error?: { readonly summary?: string };
}

const exitStatus = { clean: 0, findings: 1, notChecked: 75 } as const;
const waitMsMax = 120_000;

function requestReport(): AuditReport {
  const words = ['audit', '--json', '--omit=dev', '--package-lock-only', '--fetch-retries=0', ...process.argv.slice(2)];
  const { stdout, stderr, error } = spawnSync('npm', words, {
    cwd: repositoryRoot,
    encoding: 'utf8',
    timeout: waitMsMax,
  });
  if (error !== undefined) return { message: error.message };
  try {
    return JSON.parse(stdout) as AuditReport;
  } catch {
    return { message: stderr.trim() };
  }
}

function main(): number {
  const { vulnerabilities, message, error } = requestReport();
  if (vulnerabilities === undefined) {
    console.error(
      `The dependencies were NOT checked: no advisory service answered (${message ?? error?.summary ?? 'no reason given'}).\n` +
        'Fix: run "npm run audit -- --registry URL" with a registry that serves advisories.',
    );
    return exitStatus.notChecked;
  }
  const findings = Object.entries(vulnerabilities).flatMap(([name, { via }]) =>
    via
      .filter((cause) => typeof cause !== 'string')
      .map(({ severity, range, title, url }) => `${severity}: ${name} ${range}: ${title} (${url})`),
  );
  if (findings.length === 0) {
    console.log('No advisory is known for the libraries that Ringpost ships. Node itself is not covered.');
    return exitStatus.clean;
  }
  console.log(`${findings.join('\n')}\nFix: update these packages. "npm explain NAME" shows what depends on one.`);
  return exitStatus.findings;
}

process.exitCode = main();
