/** `ringpost ca status` and `ca rotate`. The nodes carry out a rotation on their own (`cluster/identity/authority-keeper.ts`). */
import { X509Certificate } from 'node:crypto';
import { sleep } from '../../../runtime/base/waiting.ts';
import type { Cli, CliRow } from '../../../runtime/cli/cli-row.ts';
import { authorityChange, clusterReport } from '../endpoints.ts';
import { formatPlural } from '../../../runtime/cli/units.ts';
import { caHash } from '../../identity/certificates.ts';
import { authorityChange as changeIn } from '../../membership/metadata/authority.ts';
import { notFounded } from '../../membership/metadata/codes.ts';
import type { ClusterMap } from '../../membership/metadata/protocol.ts';
import type { ClusterReport } from '../status/report.ts';

const lookEveryMs = 250;

async function readReport(cli: Cli): Promise<ClusterReport & { readonly map: ClusterMap }> {
  const report = await cli.node.call(clusterReport, {});
  if (report.map === null) throw notFounded();
  return { ...report, map: report.map };
}

/** Enough to compare by eye. */
const shortName = (certificate: string): string => caHash(certificate).slice(0, 12);
const dayOf = (date: Date): string => date.toISOString().slice(0, 10);

/** Null: nothing is under way. */
function progressOf({ map, peers }: ClusterReport & { readonly map: ClusterMap }): string | null {
  const change = changeIn(map);
  if (change === null) return null;
  const { step, waitsFor, members } = change;
  const done = `${members - waitsFor.length} of ${formatPlural(members, 'node')}`;
  const what =
    step === 'trust' ? `Step 1/2: ${done} trust the new CA` : `Step 2/2: ${done} have a certificate from the new CA`;
  const away = waitsFor.filter(({ id }) => peers.some((peer) => peer.id === id && peer.status !== 'alive'));
  if (away.length === 0) return what;
  const names = away.map(({ id }) => id).join(', ');
  const [it, is] = away.length === 1 ? ['it', 'is'] : ['them', 'are'];
  const removals = away.map(({ id }) => `"ringpost remove ${id}"`).join(' and ');
  return `${what} · waiting for ${names}, which ${is} down: start ${it} or, if permanently lost, run ${removals}`;
}

async function status(cli: Cli): Promise<void> {
  const report = await readReport(cli);
  const { map } = report;
  const { validToDate } = new X509Certificate(map.caCertificate);
  const nodes = map.nodes
    .filter(({ state }) => state !== 'removed')
    .map(({ id, certificate }) => ({ id, certificateEndsAt: new X509Certificate(certificate).validToDate }));
  const change = changeIn(map);
  const json = {
    authority: caHash(map.caCertificate),
    endsAt: validToDate,
    change: change === null ? null : { step: change.step, waitsFor: change.waitsFor.map(({ id }) => id) },
    nodes,
  };
  const lines = nodes.map(
    ({ id, certificateEndsAt }) => `  ${id}  certificate valid until ${dayOf(certificateEndsAt)}`,
  );
  const first = `CA ${shortName(map.caCertificate)} valid until ${dayOf(validToDate)} · node certificates renew automatically`;
  await cli.print(json, () => [first, ...lines, progressOf(report) ?? ''].join('\n').trimEnd());
}

async function rotate(cli: Cli): Promise<void> {
  let report = await readReport(cli);
  const before = progressOf(report);
  if (before === null) await cli.node.call(authorityChange, {});
  else cli.note('A CA rotation is already in progress. Showing its progress.');
  const old = report.map.formerCa ?? report.map.caCertificate;
  let shown = '';
  // What this node knows may be older than what was begun.
  while (changeIn(report.map) !== null || report.map.caCertificate === old) {
    const progress = progressOf(report);
    if (progress !== null && progress !== shown) cli.note(progress);
    shown = progress ?? shown;
    await sleep(cli.clock, lookEveryMs);
    report = await readReport(cli);
  }
  const { caCertificate } = report.map;
  await cli.print(
    { authority: caHash(caCertificate) },
    () => `CA ${shortName(caCertificate)} has replaced ${shortName(old)}. Unused join tokens are no longer valid.`,
  );
}

export const caRows: readonly CliRow[] = [
  {
    name: 'ca status',
    permission: clusterReport.permission,
    summary: "Show the cluster's certificate authority, and certificate expiry dates",
    examples: ['ringpost ca status', 'ringpost ca status --json'],
    needs: 'node',
    run: status,
  },
  {
    name: 'ca rotate',
    permission: authorityChange.permission,
    summary: 'Replace the certificate authority without downtime',
    details:
      'Use this after a disk or backup containing mesh-key.pem was lost or stolen. A node keeps its key, and that key gives access to ' +
      'the new CA, so first take the affected node out of the cluster ("ringpost replace" or "ringpost remove", or "ringpost leave" if ' +
      'it is running). Until both steps are done, anyone with the key can connect. All nodes first trust the new CA, then get ' +
      'certificates from it, then drop the old one. The rotation waits for a node that is down until it is started or removed. It ' +
      'continues if this command is interrupted; run the command again to see its progress.',
    examples: ['ringpost ca rotate'],
    needs: 'node',
    run: rotate,
  },
];
