/** The base subject of RFC 5256 §2.1: a subject without reply and forward markers and list tags. */

export interface BaseSubject {
  readonly text: string;
  /** A reply or forward marker was removed. */
  readonly isReply: boolean;
}

/** Bounds the time for a subject that consists of markers. */
const charactersMax = 1_000;
const marker = /^(?:re|fwd?) ?(?:\[[^[\]]*\] ?)?: ?/i;
/** A tag stays if nothing follows it. */
const tag = /^\[[^[\]]*\] ?(?=[^ ])/;

/** @param subject decoded */
export function baseSubjectOf(subject: string): BaseSubject {
  let text = subject.slice(0, charactersMax).replace(/[ \t\r\n]+/g, ' ');
  let isReply = false;
  for (;;) {
    text = text.trim();
    const shorter = withoutMarker(text);
    isReply ||= shorter !== null;
    const next = shorter ?? text.replace(tag, '');
    if (next === text) return { text, isReply };
    text = next;
  }
}

function withoutMarker(text: string): string | null {
  if (text.slice(-5).toLowerCase() === '(fwd)') return text.slice(0, -5);
  if (marker.test(text)) return text.replace(marker, '');
  const isWrapped = text.slice(0, 5).toLowerCase() === '[fwd:' && text.endsWith(']') && !tag.test(text);
  return isWrapped ? text.slice(5, -1) : null;
}
