/** Decides whether this version can replace the one on a node while the other nodes keep running theirs. Pure. */
import { explained } from '../../../runtime/base/errors.ts';
import {
  dataFormatVersion,
  framedFormatVersion,
  unframedFormatVersion,
} from '../../../runtime/store/data-directory.ts';
import { isOfRows, missingFeatures } from '../../membership/metadata/features.ts';

export interface ProgramFacts {
  readonly version: string;
  /** Of the wire: first and last that it speaks. */
  readonly protocol: readonly [min: number, max: number];
  readonly features: readonly string[];
}

export interface OtherNode extends ProgramFacts {
  readonly id: string;
}

export interface UpgradePlace {
  readonly dataFormat: number;
  /** Switched on in the cluster. */
  readonly features: readonly string[];
  /** Null: no node runs here that could be asked. */
  readonly others: readonly OtherNode[] | null;
}

export interface UpgradeVerdict {
  /** Reasons not to start this version, each with its fix. */
  readonly refusals: readonly string[];
  /** What the start changes. */
  readonly changes: readonly string[];
}

export function judgeUpgrade(own: ProgramFacts, { dataFormat, features, others }: UpgradePlace): UpgradeVerdict {
  const lacking = missingFeatures(features, own.features);
  const refusals = [
    ...(lacking.length === 0 ? [] : [tooOld(own.version, lacking)]),
    ...(others ?? []).flatMap((other) => againstNode(own, other)),
  ];
  const coming = missingFeatures(own.features, features);
  // A node changes to format 4 with its first compressed body, which a witness never gets. The features already rule out a downgrade.
  const isUpgraded = coming.length === 0 && dataFormat >= framedFormatVersion;
  const changes = [
    ...(isUpgraded ? [] : formatChanges(dataFormat)),
    ...(coming.length === 0
      ? []
      : [`features enabled once all nodes support them: ${coming.join(', ')}; older versions cannot start after that`]),
  ];
  return { refusals, changes };
}

function formatChanges(dataFormat: number): string[] {
  if (dataFormat === dataFormatVersion) return [];
  const when = dataFormat < unframedFormatVersion ? 'after the start' : 'once all nodes are upgraded';
  return [
    `the data format changes from ${dataFormat} to ${dataFormatVersion}; the previous version cannot read the data ${when}`,
  ];
}

const tooOld = (version: string, lacking: readonly string[]): string =>
  explained({
    problem: `Version ${version} lacks features that the cluster already uses (${lacking.join(', ')}).`,
    fix: 'use the version that last ran on this node, or a newer one.',
  }).text;

function againstNode(own: ProgramFacts, other: OtherNode): string[] {
  const { id, version, protocol, features } = other;
  if (protocol[1] < own.protocol[0] || own.protocol[1] < protocol[0]) {
    const older = protocol[1] < own.protocol[0] ? 'too old' : 'too new';
    const problem = `${id} runs version ${version}, which is ${older} to communicate with ${own.version}.`;
    return [explained({ problem, fix: 'upgrade through an intermediate version.' }).text];
  }
  const unread = own.features.filter((name) => isOfRows(name) && !features.includes(name));
  if (unread.length === 0) return [];
  const problem = `${id} runs version ${version}, which cannot read the rows that ${own.version} writes (${unread.join(', ')}).`;
  return [
    explained({ problem, fix: 'stop all nodes, then start the new version on each. Clients retry in the meantime.' })
      .text,
  ];
}
