/** Names the command of this package in what an application sees. Sources and nodes always write `ringpost COMMAND`. */
import { OperationError } from '../runtime/base/errors.ts';
import { withProgram } from '../runtime/cli/advice.ts';
import type { LogFields } from '../runtime/observe/logger.ts';
import { program } from './package-facts.ts';

export const advised = (text: string): string => withProgram(text, program);

/** Other fields may hold data of the application. */
export function advisedFields(fields: LogFields): LogFields {
  const entries = Object.entries(fields).map(([name, value]) => {
    if (value instanceof OperationError) return [name, advisedError(value)];
    return [name, typeof value === 'string' && ['fix', 'cure'].includes(name) ? advised(value) : value];
  });
  return Object.fromEntries(entries) as LogFields;
}

function advisedError(error: OperationError): OperationError {
  const { data, fix, cause } = error;
  const text = advised(data.text);
  return text === data.text ? error : new OperationError({ ...data, text, ...(fix && { fix: advised(fix) }) }, cause);
}
