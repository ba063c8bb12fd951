/**
 * `ringpost ca …`: the certificate authority by which nodes know each other, and another one in its place.
 *
 * Leaves to others: the change itself, which goes on without this command (`cluster/identity/authority-keeper.ts`).
 */
import { X509Certificate } from 'node:crypto';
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
  const what = step === 'trust' ? `1/2 ${done} trust the new authority` : `2/2 ${done} have a certificate by it`;
  const away = waitsFor.filter(({ id }) => peers.some((peer) => peer.id === id && peer.status !== 'alive'));
  if (away.length === 0) return what;
  const names = away.map(({ id }) => id).join(' ');
  const [does, it] = away.length === 1 ? ['does', 'it'] : ['do', 'them'];
  const gone = away.map(({ id }) => `ringpost remove ${id}`).join('; ');
  return `${what} · waits for ${names}, which ${does} not answer: start ${it}, and it goes on; or, if gone for good: ${gone}`;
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
  const lines = nodes.map(({ id, certificateEndsAt }) => `  ${id}  certificate until ${dayOf(certificateEndsAt)}`);
  const first = `authority ${shortName(map.caCertificate)} until ${dayOf(validToDate)} · nodes renew their certificates themselves`;
  await cli.print(json, () => [first, ...lines, progressOf(report) ?? ''].join('\n').trimEnd());
}

async function rotate(cli: Cli): Promise<void> {
  let report = await readReport(cli);
  const before = progressOf(report);
  if (before === null) await cli.node.call(authorityChange, {});
  else cli.note('A change of the authority is under way already: this shows how it goes on.');
  const old = report.map.formerCa ?? report.map.caCertificate;
  let shown = '';
  // What this node knows may be older than what was begun.
  while (changeIn(report.map) !== null || report.map.caCertificate === old) {
    const progress = progressOf(report);
    if (progress !== null && progress !== shown) cli.note(progress);
    shown = progress ?? shown;
    await new Promise<void>((resolve) => void cli.clock.after(lookEveryMs, resolve));
    report = await readReport(cli);
  }
  const { caCertificate } = report.map;
  await cli.print(
    { authority: caHash(caCertificate) },
    () =>
      `${shortName(caCertificate)} has taken the place of ${shortName(old)}. Tokens that were not used yet are void.`,
  );
}

export const caRows: readonly CliRow[] = [
  {
    name: 'ca status',
    permission: clusterReport.permission,
    summary: "Show the cluster's certificate authority, and until when certificates are good",
    examples: ['ringpost ca status', 'ringpost ca status --json'],
    needs: 'node',
    run: status,
  },
  {
    name: 'ca rotate',
    permission: authorityChange.permission,
    summary: 'Change the certificate authority while mail goes on',
    details:
      'For when a disk or a backup with a mesh-key.pem went astray. A node keeps its key, and the new authority is open to it: so first ' +
      'take the node out whose key it is (ringpost replace or remove; ringpost leave, if it lives), then change the authority. Until ' +
      'both are done, whoever has that key can come in. All nodes learn to ' +
      'trust the new authority, then get certificates by it, then forget the old one. It needs each node once: one that is off ' +
      'is waited for, until it is started or removed. It goes on when this command is cut off; repeated, it shows how far it is.',
    examples: ['ringpost ca rotate'],
    needs: 'node',
    run: rotate,
  },
];
