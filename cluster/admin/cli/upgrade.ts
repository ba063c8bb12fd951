/**
 * Whether this program can take the place of the one that runs on a node: by the data there and by the other nodes. Pure.
 *
 * Promises: what it finds nothing wrong with can be started while the others go on with their versions.
 */
import { dataFormatVersion } from '../../../runtime/store/data-directory.ts';
import { isOfRows } from '../../membership/metadata/features.ts';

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
  /** Each with its cure; with any of them it must not be started. */
  readonly refusals: readonly string[];
  /** What the start changes. */
  readonly changes: readonly string[];
}

export function judgeUpgrade(own: ProgramFacts, { dataFormat, features, others }: UpgradePlace): UpgradeVerdict {
  const lacking = features.filter((name) => !own.features.includes(name));
  const refusals = [
    ...(lacking.length === 0 ? [] : [tooOld(own.version, lacking)]),
    ...(others ?? []).flatMap((other) => againstNode(own, other)),
  ];
  const coming = own.features.filter((name) => !features.includes(name));
  const changes = [
    ...(dataFormat === dataFormatVersion
      ? []
      : [
          `data of format ${dataFormat} become format ${dataFormatVersion}: the version before cannot read them any more`,
        ]),
    ...(coming.length === 0
      ? []
      : [
          `once all nodes can do it, ${coming.join(', ')} is switched on: versions before that are refused from then on`,
        ]),
  ];
  return { refusals, changes };
}

const tooOld = (version: string, lacking: readonly string[]): string =>
  `version ${version} cannot do what the cluster does by now (${lacking.join(', ')}). Cure: take the version that ran here last, ` +
  'or a newer one';

function againstNode(own: ProgramFacts, other: OtherNode): string[] {
  const { id, version, protocol, features } = other;
  if (protocol[1] < own.protocol[0] || own.protocol[1] < protocol[0]) {
    const older = protocol[1] < own.protocol[0] ? 'too old' : 'too new';
    return [
      `${id} runs version ${version}, ${older} to speak with ${own.version}. Cure: go by a version between the two`,
    ];
  }
  const unread = own.features.filter((name) => isOfRows(name) && !features.includes(name));
  if (unread.length === 0) return [];
  return [
    `${id} runs version ${version}, which cannot read rows that ${own.version} writes (${unread.join(', ')}). Cure: stop all nodes, ` +
      'then start the new version on each; mail waits with its senders meanwhile',
  ];
}
