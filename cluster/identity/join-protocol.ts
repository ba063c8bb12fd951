/**
 * The JSON request and response of `POST /v1/join`. Either side may be faulty or hostile, so every field is checked and
 * bounded.
 */
import type { ErrorData } from '../../runtime/base/errors.ts';
import { type NodeId, nodeId } from '../../runtime/base/ids.ts';
import type { Application } from '../../runtime/store/data-header-file.ts';
import { isFeatureList } from '../membership/metadata/features.ts';
import { isNodeName } from '../membership/metadata/node-names.ts';
import type { NodeRole } from '../membership/metadata/protocol.ts';
import type { MemberPlan } from '../membership/member-plan.ts';
import { badJoinAnswer, badJoinRequest, otherApplication } from './codes.ts';
import type { MemberAddress } from './identity-files.ts';
import { isSecret } from './token.ts';

/** Grows when an older end could not make sense of the other. */
export const joinProtocolVersion = 1;
/** Stands for the version in a dry run. An older member refuses that; a field that it does not know it would pass over, and admit. */
export const dryRunProtocol = 'dryRun.1';
/** 64 members with their addresses, and two certificates. */
export const joinAnswerBytesMax = 256 * 1024;
const membersMax = 64;
const warningsMax = 8;
const pemCharactersMax = 8_192;

export interface JoinRequest {
  readonly protocol: typeof joinProtocolVersion | typeof dryRunProtocol;
  /** The token's. */
  readonly secret: string;
  readonly node: NodeId;
  readonly publicKeyPem: string;
  /** Where the joiner's mesh will listen; '' when it does not know yet: its first start says it. */
  readonly address: string;
  /** Absent if the node has no region label. An older member ignores it, and the node's first start reports it. */
  readonly region?: string;
  readonly zone: string;
  readonly host: string;
  /** Left out: `full`. */
  readonly role?: NodeRole;
  /** An older member ignores it, which the joiner sees in the answer. */
  readonly isStandby?: true;
  /** Of the program: for the log and the map. */
  readonly version: string;
  /** An older joiner says none, and is judged at its first start. */
  readonly facts?: JoinerFacts;
}

/** What tells whether a machine can work with the cluster (`join-fitness.ts`), and what it would get. */
export interface JoinerFacts {
  /** By its wall clock, when it dialled. */
  readonly nowMs: number;
  readonly meshProtocol: readonly [min: number, max: number];
  readonly features: readonly string[];
  readonly keepsMail: boolean;
}

/** All that a dry run is answered. */
export interface JoinForecast {
  /** What the joiner's first start sets going. */
  readonly plan: MemberPlan;
}

/** Values of `listen` keys. Null stands for a value that fits only the member's machine. */
export type SharedListeners = Readonly<Record<string, string | null>>;

/** An older member sends no plan and no listeners. */
export interface JoinAnswer extends Partial<JoinForecast> {
  readonly clusterId: string;
  readonly generation: number;
  readonly shardCount: number;
  /** PEM; more than one while the CA is changed, the one that signed `certificate` first. */
  readonly caCertificate: string;
  readonly certificate: string;
  /** As what the joiner was let in. A member that is older than witnesses knows none, and says nothing. */
  readonly role?: NodeRole;
  readonly isStandby?: true;
  /** The joiner becomes part of a rehearsal. Versions that would ignore this lack a feature of every restored cluster. */
  readonly isRehearsal?: true;
  /** The joiner included. */
  readonly nodes: readonly MemberAddress[];
  readonly listeners?: SharedListeners;
}

/** The response of the join endpoint: the answer, or the error. Nodes of the first release send no `fix` and ignore ours. */
export interface JoinReply {
  /** HTTP. */
  readonly status: number;
  readonly body: JoinAnswer | JoinForecast | ErrorData;
}

type Fields = Readonly<Record<string, unknown>>;

/** Released servers ignore unknown fields. So a library node sends its protocol under another name, which makes them refuse it. */
export const encodeJoinRequest = ({ protocol, ...fields }: JoinRequest, application: Application): Fields =>
  application === 'library' ? { libraryProtocol: protocol, ...fields } : { protocol, ...fields };

/** @throws {OperationError} `badJoinRequest`, `otherApplication` */
export function decodeJoinRequest(value: unknown, application: Application = 'server'): JoinRequest {
  const fields = fieldsOf(value);
  if (fields === null) throw badJoinRequest('the body is not a JSON object');
  const text = (name: string, charactersMax: number): string => {
    const found = fields[name];
    if (typeof found === 'string' && found.length <= charactersMax) return found;
    throw badJoinRequest(`${name} is not a string of at most ${charactersMax} characters`);
  };
  const { libraryProtocol, protocol = libraryProtocol, facts } = fields;
  const joiner = libraryProtocol === undefined ? 'server' : 'library';
  if (joiner !== application) throw otherApplication(joiner);
  if (protocol !== joinProtocolVersion && protocol !== dryRunProtocol) {
    throw badJoinRequest(`this node supports only join protocol ${joinProtocolVersion}`);
  }
  const node = text('node', 64);
  if (!isNodeName(node)) throw badJoinRequest('node is not a valid node name');
  const { secret } = fields;
  if (!isSecret(secret)) throw badJoinRequest('secret is malformed');
  return {
    protocol,
    secret,
    node: nodeId(node),
    publicKeyPem: text('publicKeyPem', pemCharactersMax),
    address: text('address', 300),
    ...(fields.region === undefined || fields.region === '' ? {} : { region: text('region', 255) }),
    zone: text('zone', 255),
    host: text('host', 255),
    ...roleIn(fields),
    version: text('version', 64),
    ...(facts === undefined ? {} : { facts: decodeFacts(facts) }),
  };
}

function decodeFacts(value: unknown): JoinerFacts {
  const { nowMs, meshProtocol, features, keepsMail } = fieldsOf(value) ?? {};
  const [min, max] = Array.isArray(meshProtocol) ? (meshProtocol as unknown[]) : [];
  if (!isAmount(nowMs) || !isAmount(min) || !isAmount(max) || !isFeatureList(features)) {
    throw badJoinRequest('facts must contain a time, a protocol range and a list of features');
  }
  return { nowMs, meshProtocol: [min, max], features, keepsMail: keepsMail !== false };
}

/** @throws {OperationError} `badJoinAnswer` */
export function decodeJoinForecast(value: unknown, address: string): JoinForecast {
  const { copies, bytes, tookMs, leaders, warnings } = fieldsOf(fieldsOf(value)?.['plan']) ?? {};
  const isCounted = isAmount(copies) && isAmount(bytes) && isAmount(tookMs) && isAmount(leaders);
  if (!isCounted || !areTexts(warnings, warningsMax, 1_000)) throw badJoinAnswer(address, 'plan is invalid');
  return { plan: { copies, bytes, tookMs, leaders, warnings } };
}

/** Says nothing of who made the certificates. @throws {OperationError} `badJoinAnswer` */
export function decodeJoinAnswer(value: unknown, address: string): JoinAnswer {
  const fields = fieldsOf(value);
  const wrong = (what: string): never => {
    throw badJoinAnswer(address, what);
  };
  if (fields === null) return wrong('the body is not a JSON object');
  const text = (name: string, charactersMax: number): string => {
    const found = fields[name];
    return typeof found === 'string' && found !== '' && found.length <= charactersMax
      ? found
      : wrong(`${name} is invalid`);
  };
  const count = (name: string, max: number): number => {
    const found = fields[name];
    return Number.isSafeInteger(found) && (found as number) >= 1 && (found as number) <= max
      ? (found as number)
      : wrong(`${name} is invalid`);
  };
  const { nodes } = fields;
  if (!Array.isArray(nodes) || nodes.length > membersMax) return wrong('nodes is invalid');
  return {
    clusterId: text('clusterId', 64),
    generation: count('generation', Number.MAX_SAFE_INTEGER),
    shardCount: count('shardCount', 65_536),
    caCertificate: text('caCertificate', pemCharactersMax),
    certificate: text('certificate', pemCharactersMax),
    ...roleIn(fields),
    nodes: nodes.map((each) => memberOf(each) ?? wrong('an item of nodes is invalid')),
    ...(fields['plan'] === undefined ? {} : decodeJoinForecast(fields, address)),
    ...listenersIn(fields),
    ...(fields['isRehearsal'] === undefined ? {} : { isRehearsal: true }),
  };
}

/** An unreadable value must not fail a join that the cluster has already committed. */
function listenersIn({ listeners }: Fields): Pick<JoinAnswer, 'listeners'> {
  const fields = fieldsOf(listeners);
  if (fields === null) return {};
  const values = Object.entries(fields).map(([key, value]) => [key, typeof value === 'string' ? value : null] as const);
  return { listeners: Object.fromEntries(values) };
}

/** What is no role reads as none: the joiner then finds that it was not let in as what it asked for. */
const roleIn = ({ role, isStandby }: Fields): Pick<JoinRequest, 'role' | 'isStandby'> => ({
  ...(role === 'full' || role === 'witness' ? { role } : {}),
  ...(isStandby === true ? { isStandby } : {}),
});

/** What the other end refused, as far as it can be read. */
export function decodeRefusal(value: unknown): ErrorData | null {
  const { code, text, transient, fix } = fieldsOf(value) ?? {};
  if (typeof code !== 'string' || !/^[A-Za-z]{1,64}$/.test(code) || typeof text !== 'string') return null;
  const refusal = { code, text: text.slice(0, 1_000), transient: transient === true };
  return typeof fix === 'string' ? { ...refusal, fix: fix.slice(0, 1_000) } : refusal;
}

function memberOf(value: unknown): MemberAddress | null {
  const { id, address } = fieldsOf(value) ?? {};
  if (typeof id !== 'string' || !isNodeName(id) || typeof address !== 'string' || address.length > 300) return null;
  return { id: nodeId(id), address };
}

const isAmount = (value: unknown): value is number => typeof value === 'number' && Number.isFinite(value) && value >= 0;

const areTexts = (value: unknown, countMax: number, charactersMax: number): value is readonly string[] =>
  Array.isArray(value) &&
  value.length <= countMax &&
  value.every((each) => typeof each === 'string' && each.length <= charactersMax);

function fieldsOf(value: unknown): Fields | null {
  return typeof value === 'object' && value !== null && !Array.isArray(value) ? (value as Fields) : null;
}
