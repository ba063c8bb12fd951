/** Compiles and renders the subject, text and HTML of an SES template. Values stay text in the subject and in HTML. */
import { escapeHtml } from '../../../../../../runtime/base/html.ts';
import { sesQuotas, type TemplateContent } from '../../../../../tracking/ses-resources/protocol.ts';
import { parseTemplate } from './parse.ts';
import { newRenderBudget, renderProgram } from './render.ts';
import { badTemplate, badTemplateData, type Program } from './syntax.ts';

export interface Template {
  readonly subject: Program;
  readonly text: Program | undefined;
  readonly html: Program | undefined;
  /** An estimate of the memory that it takes. */
  readonly memoryBytes: number;
}

export interface RenderedTemplate {
  /** One line without control characters. */
  readonly subject: string;
  readonly text: string | undefined;
  readonly html: string | undefined;
}

export type TemplateData = Readonly<Record<string, unknown>>;

/** The name that SES reserves for the unsubscribe link of the recipient. */
export const unsubscribeValue = 'amazonSESUnsubscribeUrl';

const dataCharactersMax = 262_144;
export const subjectCharactersMax = 8_192;
/** A parsed tag takes far more memory than its source. */
const tagBytes = 320;

/** @throws {OperationError} `badTemplate` */
export function compileTemplate({ subject = '', text, html }: TemplateContent): Template {
  const sizeBytes = [subject, text, html].reduce((sum, part) => sum + Buffer.byteLength(part ?? ''), 0);
  if (sizeBytes > sesQuotas.templateBytes) {
    throw badTemplate(
      `The template has ${sizeBytes} bytes, and the limit is ${sesQuotas.templateBytes}.`,
      'shorten it, for example by linking to images instead of embedding them.',
    );
  }
  const tags = [subject, text, html].reduce((sum, part) => sum + (part ?? '').split('{{').length - 1, 0);
  return {
    subject: parseTemplate(subject, 'Subject'),
    text: text === undefined ? undefined : parseTemplate(text, 'Text'),
    html: html === undefined ? undefined : parseTemplate(html, 'Html'),
    memoryBytes: sizeBytes + tags * tagBytes,
  };
}

/**
 * Parses the `TemplateData` of a request. Absent or empty data has no values.
 * @param defaults the values of a bulk request, which those of an entry override
 * @throws {OperationError} `badTemplateData`
 */
export function parseTemplateData(json: string | undefined, defaults: TemplateData = {}): TemplateData {
  if (json === undefined || json === '') return defaults;
  if (json.length > dataCharactersMax) {
    throw badTemplateData(`The template data is longer than ${dataCharactersMax} characters.`, 'send fewer values.');
  }
  const fix = 'send a JSON object as a string, such as {"name":"Ann"}.';
  let data: unknown;
  try {
    data = JSON.parse(json);
  } catch {
    // The parser's message would quote the data, which can be personal.
    throw badTemplateData('The template data is not valid JSON.', fix);
  }
  if (typeof data !== 'object' || data === null || Array.isArray(data)) {
    throw badTemplateData('The template data is not a JSON object.', fix);
  }
  return { ...defaults, ...data };
}

/** @throws {OperationError} `badTemplateData` */
export function renderTemplate(
  { subject, text, html }: Template,
  data: TemplateData,
  budget = newRenderBudget(),
): RenderedTemplate {
  const render = (program: Program, escape = (value: string): string => value): string =>
    renderProgram(program, data, escape, budget).toWellFormed();
  const subjectText = render(subject);
  if (subjectText.length > subjectCharactersMax) {
    throw badTemplateData(
      `The rendered subject is longer than ${subjectCharactersMax} characters.`,
      'use shorter values in the subject.',
    );
  }
  return {
    subject: subjectText.replace(/[\p{Cc}\p{Zl}\p{Zp}]+/gu, ' ').trim(),
    text: text && render(text),
    html: html && render(html, escapeHtml),
  };
}
