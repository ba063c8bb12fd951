/** Takes back one change of an event line by line, and keeps what has changed since. Nothing here has side effects. */
import { type OperationError, refused } from '../../../../runtime/base/errors.ts';
import {
  addressOf,
  answerIn,
  answerOf,
  keysOf,
  Meeting,
  sequenceOf,
  withSequence,
} from '../../../delivery/scheduling/meeting.ts';
import { type Component, linesOf, type Property, parameterOf } from '../../../mail/calendar/content-lines.ts';
import { type Editor, stamped, withForcedReply } from './event-edit.ts';
import { mapParts } from './series-edit.ts';

type Piece = Property | Component;
/** The address of the guest whose answers count as changes. Those of others arrive at any time. */
type Own = string | undefined;

const stampNames = ['CREATED', 'DTSTAMP', 'LAST-MODIFIED', 'SEQUENCE'];
const timeNames = ['DTSTART', 'DTEND', 'DURATION'];

const cannotUndo = (): OperationError =>
  refused('cannotUndo', {
    problem: 'The event has been changed again since.',
    fix: 'open it, and change it back there.',
  });

/** The pieces of one group are taken back together. */
function groupOf(piece: Piece): string {
  if (!('line' in piece)) return linesOf(piece).join('\n');
  if (piece.name === 'ATTENDEE') return `ATTENDEE ${addressOf(piece)}`;
  if (piece.name === 'EXDATE') return piece.line;
  return timeNames.includes(piece.name) ? 'time' : piece.name;
}

const groupsOf = (part: Component): Map<string, Piece[]> =>
  Map.groupBy([...part.properties, ...part.components], groupOf);

/** Leaves out what scheduling writes, and the time stamps, which differ when a client repeats a call. */
function meaningOf(pieces: readonly Piece[] | undefined, own: Own): string {
  const meanings = (pieces ?? []).flatMap((piece) => {
    if (!('line' in piece)) return piece.name;
    if (stampNames.includes(piece.name)) return [];
    if (piece.name !== 'ATTENDEE' && piece.name !== 'ORGANIZER') return piece.line;
    // The server adds the members of an invited group.
    if (piece.parameters.has('MEMBER') && addressOf(piece) !== own) return [];
    return `${addressOf(piece)} ${parameterOf(piece, 'ROLE')} ${addressOf(piece) === own ? answerOf(piece) : ''}`;
  });
  return meanings.sort().join('\n');
}

function isSame(a: Component | undefined, b: Component | undefined, own: Own): boolean {
  if (a === undefined || b === undefined) return a === b;

  const left = groupsOf(a);
  const right = groupsOf(b);
  return [...left.keys(), ...right.keys()].every(
    (group) => meaningOf(left.get(group), own) === meaningOf(right.get(group), own),
  );
}

function revertedPart(before: Component, after: Component, current: Component, own: Own): Component {
  const old = groupsOf(before);
  const written = groupsOf(after);
  const stored = groupsOf(current);
  const pieces = [...new Set([...old.keys(), ...stored.keys()])].flatMap((group) => {
    const [was, became, is] = [old, written, stored].map((groups) => meaningOf(groups.get(group), own));
    if (was === became && old.has(group) && !written.has(group)) return stored.get(group) ?? old.get(group)!;
    if (was === became || was === is) return stored.get(group) ?? [];
    if (became !== is) throw cannotUndo();
    return old.get(group) ?? [];
  });
  return {
    name: current.name,
    properties: pieces.filter((each) => 'line' in each),
    components: pieces.filter((each) => 'components' in each),
  };
}

function merged(before: Meeting, after: Meeting, current: Meeting, own: Own): Meeting {
  const kept = mapParts(current, (part, key) => {
    const written = after.at(key);
    if (!before.parts.has(key) && after.parts.has(key) && isSame(written, part, own)) return null;
    if (written === undefined) return part;

    const old = before.at(key);
    if (old === undefined) throw cannotUndo();
    return revertedPart(old, written, part, own);
  });
  // An exclusion that was added since would no longer name an occurrence.
  if ([...current.excluded].some((key) => !after.excluded.has(key) && after.at(key) && !before.at(key)))
    throw cannotUndo();

  const removed = [...before.parts].filter(([key]) => !after.parts.has(key) && !current.parts.has(key));
  return new Meeting({
    ...kept.calendar,
    components: [...kept.calendar.components, ...removed.map(([, part]) => part)],
  });
}

/**
 * An empty meeting stands for an item that does not exist.
 * @throws {OperationError} `cannotUndo`
 */
export function reverted(before: Meeting, after: Meeting, current: Meeting, editor: Editor): Meeting {
  const own = editor.role?.role === 'attendee' ? editor.role.sender : undefined;
  const equals = (other: Meeting): boolean =>
    keysOf(other, current).every((key) => isSame(other.at(key), current.at(key), own));

  let result = before;
  if (!before.isEmpty && !after.isEmpty && !current.isEmpty) result = merged(before, after, current, own);
  else if (equals(before)) return current;
  else if (!equals(after)) throw cannotUndo();

  if (current.isEmpty && editor.role?.role === 'organiser') {
    // The new invitation must outrank the cancellation.
    const sequence = Math.max(...[...before.parts.values()].map(sequenceOf)) + 2;
    result = mapParts(result, (part) => withSequence(part, sequence));
  }

  const answerAt = (part: Component | undefined): string => (part ? answerIn(part, own!) : 'DECLINED');
  const changesAnswer =
    own !== undefined && keysOf(current, result).some((key) => answerAt(current.at(key)) !== answerAt(result.at(key)));
  if (!changesAnswer) return stamped(current, result, editor);

  // The organiser keeps an answer for each occurrence that has had one, so later replies must still name it.
  const parts = keysOf(current, result).flatMap((key) => result.at(key) ?? []);
  return stamped(current, withForcedReply(result.withParts(parts)), editor);
}
