/** Reads the JSON body of a request to `/auth`, and its fields. */
import { OperationError } from '../../../../runtime/base/errors.ts';
import { watchPace } from '../../listener/pace.ts';
import { readBody } from '../../../../runtime/http/request-body.ts';
import { badAuthRequest } from './codes.ts';
import type { AuthRequest, Body } from './context.ts';

/** A WebAuthn attestation with a certificate chain is the largest body. */
const bytesMax = 32 * 1024;

const isObject = (value: unknown): value is Body =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

export async function readJsonBody({ c, clock }: AuthRequest): Promise<Body> {
  // A page of another site cannot send this media type without a CORS preflight, which is never granted.
  if (!/^application\/json\s*(?:;|$)/i.test(c.req.header('content-type') ?? '')) {
    throw badAuthRequest('The request must have the media type application/json.');
  }
  const pace = watchPace(clock, () => c.env.incoming.destroy());
  let value: unknown;
  try {
    value = JSON.parse(
      Buffer.from(await readBody(c.req.raw, bytesMax, (count) => pace.came(count))).toString() || '{}',
    );
  } catch (error) {
    throw error instanceof OperationError ? error : badAuthRequest('The body is incomplete or is not valid JSON.');
  } finally {
    pace.stop();
  }
  if (!isObject(value)) throw badAuthRequest('The body must be a JSON object.');
  return value;
}

export function textField(body: Body, name: string, charactersMax = 2_048): string {
  const value = body[name];
  if (typeof value === 'string' && value.length <= charactersMax && value.isWellFormed()) return value;
  throw badAuthRequest(`The field "${name}" must be a text of at most ${charactersMax} characters.`);
}

export function objectField(body: Body, name: string): Body {
  const value = body[name];
  if (isObject(value)) return value;
  throw badAuthRequest(`The field "${name}" must be an object.`);
}
