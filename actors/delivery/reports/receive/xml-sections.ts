/** Reads the children of a report's `feedback` element one at a time, so that the document is never in memory as a tree. */
import { SaxesParser } from 'saxes';
import { badReport, parseLimits, textOf } from './parsed-report.ts';

export interface XmlElement {
  /** In lower case, without a namespace prefix. */
  readonly name: string;
  readonly children: XmlElement[];
  text: string;
}

const chunkBytes = 64 * 1024;
const elementsPerSectionMax = 2_000;

/**
 * Refuses a DTD, and so every entity but the five of XML itself.
 * @param pause lets the thread do other work between two chunks
 * @throws {OperationError} `badReport`
 */
export async function readSections(
  bytes: Uint8Array,
  take: (section: XmlElement) => void,
  pause: () => Promise<void>,
): Promise<void> {
  const parser = new SaxesParser();
  const open: XmlElement[] = [];
  const state = { rootDepth: 0, elements: 0, chunksWithoutTag: 0, isDone: false };
  const addText = (text: string): void => {
    const element = open.at(-1);
    if (element !== undefined && element.text.length < chunkBytes) element.text += text;
  };
  parser.on('error', (error) => {
    if (!state.isDone) throw badReport(`its XML is malformed (${textOf(error.message)})`);
  });
  parser.on('doctype', () => {
    throw badReport('it has a document type declaration');
  });
  parser.on('text', addText);
  parser.on('cdata', addText);
  parser.on('opentag', (tag) => {
    if (state.isDone) return;
    const element: XmlElement = {
      name: tag.name.slice(tag.name.indexOf(':') + 1).toLowerCase(),
      children: [],
      text: '',
    };
    if (state.rootDepth > 0 && open.length > state.rootDepth) open.at(-1)?.children.push(element);
    open.push(element);
    // Some reporters wrap `feedback` in another element, which they never close.
    if (state.rootDepth === 0 && element.name === 'feedback') state.rootDepth = open.length;
    if (open.length > parseLimits.depthMax) throw badReport('its elements are nested too deeply');
    if (++state.elements > elementsPerSectionMax) throw badReport('one of its parts has too many elements');
    state.chunksWithoutTag = 0;
  });
  parser.on('closetag', () => {
    const element = open.pop();
    if (state.isDone || state.rootDepth === 0 || element === undefined) return;
    state.isDone = open.length < state.rootDepth;
    if (open.length !== state.rootDepth) return;
    state.elements = 0;
    take(element);
  });
  const decoder = new TextDecoder();
  for (let at = 0; at < bytes.length && !state.isDone; at += chunkBytes) {
    if (++state.chunksWithoutTag > 2) throw badReport('one of its elements is too long');
    parser.write(decoder.decode(bytes.subarray(at, at + chunkBytes), { stream: true }));
    await pause();
  }
  if (!state.isDone) throw badReport('it has no complete feedback element');
}
