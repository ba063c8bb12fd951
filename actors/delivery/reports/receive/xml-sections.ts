/** Reads the children of a report's `feedback` element one at a time, so that the document is never in memory as a tree. */
import { type XmlElement, xmlParser } from '../../../../runtime/xml/reader.ts';
import { badReport, parseLimits, textOf } from './parsed-report.ts';

const chunkBytes = 64 * 1024;
const elementsPerSectionMax = 2_000;

/**
 * The names of the elements are in lower case.
 * @param pause lets the thread do other work between two chunks
 * @throws {OperationError} `badReport`
 */
export async function readSections(
  bytes: Uint8Array,
  take: (section: XmlElement) => void,
  pause: () => Promise<void>,
): Promise<void> {
  const open: XmlElement[] = [];
  const state = { rootDepth: 0, elements: 0, chunksWithoutTag: 0, isDone: false };
  const write = xmlParser({
    malformed(detail) {
      if (!state.isDone) throw badReport(`its XML is malformed (${textOf(detail)})`);
    },
    doctype() {
      throw badReport('it has a document type declaration');
    },
    text(text) {
      const element = open.at(-1);
      if (element !== undefined && element.text.length < chunkBytes) element.text += text;
    },
    open(name) {
      if (state.isDone) return;
      const element: XmlElement = { name: name.toLowerCase(), children: [], text: '' };
      if (state.rootDepth > 0 && open.length > state.rootDepth) open.at(-1)?.children.push(element);
      open.push(element);
      // Some reporters wrap `feedback` in another element, which they never close.
      if (state.rootDepth === 0 && element.name === 'feedback') state.rootDepth = open.length;
      if (open.length > parseLimits.depthMax) throw badReport('its elements are nested too deeply');
      if (++state.elements > elementsPerSectionMax) throw badReport('one of its parts has too many elements');
      state.chunksWithoutTag = 0;
    },
    close() {
      const element = open.pop();
      if (state.isDone || state.rootDepth === 0 || element === undefined) return;
      state.isDone = open.length < state.rootDepth;
      if (open.length !== state.rootDepth) return;
      state.elements = 0;
      take(element);
    },
  });
  const decoder = new TextDecoder();
  for (let at = 0; at < bytes.length && !state.isDone; at += chunkBytes) {
    if (++state.chunksWithoutTag > 2) throw badReport('one of its elements is too long');
    write(decoder.decode(bytes.subarray(at, at + chunkBytes), { stream: true }));
    await pause();
  }
  if (!state.isDone) throw badReport('it has no complete feedback element');
}
