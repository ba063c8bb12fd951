/** The OpenAPI description of the remote admin API. It is generated from the endpoints, so it cannot omit one. */
import type { AdminRow } from '../../../../runtime/admin/admin-row.ts';

const description = `Administer a Ringpost cluster. Each endpoint is a POST with a JSON object, and requires the permission in \
\`x-permission\`. Some arguments require further permissions.

Authenticate with \`Authorization: Bearer\` and a token from \`ringpost operator token NAME\`, over TLS or on loopback. An error has a \
stable \`code\`, and \`transient\` is true if the same request may succeed later.`;

const errorSchema = {
  type: 'object',
  required: ['code', 'transient', 'text'],
  properties: {
    code: { type: 'string', description: 'Stable name of the error' },
    transient: { type: 'boolean', description: 'True if the same request may succeed later' },
    text: { type: 'string', description: 'The problem, followed by the fix' },
    fix: { type: 'string' },
  },
};

const errorStatuses: Readonly<Record<number, string>> = {
  400: 'The arguments are invalid',
  401: 'The credentials are missing, invalid or expired',
  403: 'The operator or token lacks the permission, or the connection is not encrypted',
  404: 'The endpoint or the object does not exist',
  409: 'The request was refused',
  413: 'The request is too large',
  429: 'Too many invalid tokens came from this address',
  503: 'Temporary failure. A change may have taken effect',
};

const json = (schema: object): object => ({ 'application/json': { schema } });
const bytes = { 'application/octet-stream': { schema: { type: 'string', format: 'binary' } } };

export function describeAdminApi(rows: readonly AdminRow[]): object {
  const responses = Object.entries(errorStatuses).map(([status, text]) => [
    `Error${status}`,
    { description: text, content: json({ $ref: '#/components/schemas/Error' }) },
  ]);
  return {
    openapi: '3.1.0',
    // The version of the API. The document needs no login, so it does not reveal that of the program.
    info: { title: 'Ringpost admin API', version: '1', description, license: { name: 'MIT' } },
    security: [{ operatorToken: [] }],
    paths: Object.fromEntries(rows.map((row) => [`/admin/v1/${row.name}`, { post: operationOf(row) }])),
    components: {
      securitySchemes: { operatorToken: { type: 'http', scheme: 'bearer' } },
      schemas: { Error: errorSchema },
      responses: Object.fromEntries(responses),
    },
  };
}

function operationOf({ name, summary, permission, transfer, schema }: AdminRow): object {
  const { $schema: _dialect, ...args } = schema.toJSONSchema({ io: 'input', unrepresentable: 'any' });
  const request =
    transfer === 'upload' || transfer === 'convert'
      ? {
          parameters: [{ name: 'arguments', in: 'query', required: true, content: json(args) }],
          requestBody: { required: true, content: bytes },
        }
      : { requestBody: { required: true, content: json(args) } };
  const errors = Object.keys(errorStatuses).map((status) => [
    status,
    { $ref: `#/components/responses/Error${status}` },
  ]);
  return {
    operationId: name.replace(/-(\w)/g, (_, letter: string) => letter.toUpperCase()),
    summary,
    tags: [permission.slice(0, permission.indexOf('.'))],
    'x-permission': permission,
    ...request,
    responses: {
      200: { description: 'The result', content: transfer === 'download' || transfer === 'convert' ? bytes : json({}) },
      ...Object.fromEntries(errors),
    },
  };
}
