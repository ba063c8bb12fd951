/** The mailbox routes and their OpenAPI descriptions: folders, messages, search and changes. */
import { createRoute, type OpenAPIHono, z } from '@hono/zod-openapi';
import type { ApiContext, ApiEnv } from './api-context.ts';
import { changes } from './changes.ts';
import {
  ageHeaders,
  foldersFor,
  folderPath,
  folderSchema,
  messageFor,
  messagePath,
  messageSchema,
  messagesFor,
  pageQuery,
  pageSchema,
  rawResponse,
  MailboxReader,
  readQuery,
  shown,
} from './folders.ts';
import { guard } from './guard.ts';
import { jsonBody } from './json-body.ts';
import { problems } from './problem.ts';
import { always, json, security } from './route-parts.ts';
import { foundSchema, search, searchQuery } from './search.ts';

export function addMailbox(app: OpenAPIHono<ApiEnv>, context: ApiContext): void {
  addFolders(app, context);
  addMessages(app, context);
  addSearch(app, context);
  addChanges(app, context);
}

const readingBy = (context: ApiContext) => ({ method: 'get', security, middleware: guard(context, ['mail']) }) as const;

function addFolders(app: OpenAPIHono<ApiEnv>, context: ApiContext): void {
  const shared = readingBy(context);
  const folders = z.object({ folders: z.array(folderSchema) }).openapi('Folders');
  app.openapi(
    createRoute({
      ...shared,
      path: '/v1/folders',
      operationId: 'listFolders',
      summary: 'List the folders of the mailbox',
      request: { query: readQuery },
      responses: {
        200: { description: 'The folders, INBOX first', headers: ageHeaders, ...json(folders) },
        ...problems(400, ...always),
      },
    }),
    async (c) => {
      const reader = new MailboxReader(context, c.get('caller'), c.req.valid('query'));
      const found = await reader.read(() => foldersFor(context, reader));
      return c.json({ folders: found }, 200, reader.headers);
    },
  );
  app.openapi(
    createRoute({
      ...shared,
      path: '/v1/folders/{folderId}/messages',
      operationId: 'listMessages',
      summary: 'List the messages in a folder, oldest first',
      request: { params: folderPath, query: pageQuery },
      responses: {
        200: { description: 'A page of messages', headers: ageHeaders, ...json(pageSchema) },
        ...problems(400, 404, ...always),
      },
    }),
    async (c) => {
      const { folderId } = c.req.valid('param');
      const page = c.req.valid('query');
      const reader = new MailboxReader(context, c.get('caller'), page);
      const found = await reader.read(() => messagesFor(context, reader, folderId, page));
      return c.json(found, 200, reader.headers);
    },
  );
}

function addMessages(app: OpenAPIHono<ApiEnv>, context: ApiContext): void {
  const shared = readingBy(context);
  app.openapi(
    createRoute({
      ...shared,
      path: '/v1/folders/{folderId}/messages/{uid}',
      operationId: 'getFolderMessage',
      summary: 'Get the metadata of a message',
      request: { params: messagePath, query: readQuery },
      responses: {
        200: { description: 'The message', headers: ageHeaders, ...json(messageSchema) },
        ...problems(400, 404, ...always),
      },
    }),
    async (c) => {
      const reader = new MailboxReader(context, c.get('caller'), c.req.valid('query'));
      const message = await reader.read(() => messageFor(context, reader, c.req.valid('param')));
      return c.json(shown(message), 200, reader.headers);
    },
  );
  app.openapi(
    createRoute({
      ...shared,
      path: '/v1/folders/{folderId}/messages/{uid}/raw',
      operationId: 'getRawMessage',
      summary: 'Download a message as stored',
      request: { params: messagePath, query: readQuery },
      responses: {
        200: {
          description: 'The raw message, starting with its Return-Path and Received fields',
          headers: ageHeaders,
          content: { 'message/rfc822': { schema: { type: 'string', format: 'binary' } } },
        },
        ...problems(400, 404, ...always),
      },
    }),
    (c) =>
      rawResponse(context, c, new MailboxReader(context, c.get('caller'), c.req.valid('query')), c.req.valid('param')),
  );
}

function addSearch(app: OpenAPIHono<ApiEnv>, context: ApiContext): void {
  app.openapi(
    createRoute({
      ...readingBy(context),
      path: '/v1/search',
      operationId: 'searchMessages',
      summary:
        'Search messages by query, subject, sender, text, Message-ID, flags and time; all given criteria must match',
      request: { query: searchQuery },
      responses: {
        200: { description: 'A page of matches', headers: ageHeaders, ...json(foundSchema) },
        ...problems(400, 404, ...always),
      },
    }),
    async (c) => {
      const query = c.req.valid('query');
      const reader = new MailboxReader(context, c.get('caller'), query);
      const client = { caller: c.get('caller'), signal: c.req.raw.signal };
      const found = await reader.read(() => search(context, reader, query, client));
      return c.json(found, 200, reader.headers);
    },
  );
}

function addChanges(app: OpenAPIHono<ApiEnv>, context: ApiContext): void {
  for (const { name, schema, path, operationId, summary, answer, run } of changes) {
    // By reference: the body is read after the log-in, within bounds.
    app.openAPIRegistry.register(name, schema);
    const order = { content: { 'application/json': { schema: { $ref: `#/components/schemas/${name}` } } } };
    app.openapi(
      createRoute({
        method: 'post',
        path: `/v1/folders/{folderId}/${path}`,
        operationId,
        summary,
        security,
        middleware: guard(context, ['mail']),
        request: { params: folderPath, body: { required: true, ...order } },
        responses: {
          200: { description: 'Committed', ...json(answer) },
          ...problems(400, 404, 408, 413, 415, 422, ...always),
        },
      }),
      async (c) => {
        const wanted = await jsonBody(context, c, schema);
        const done = await run(context, c.get('caller'), c.req.valid('param').folderId, wanted);
        // Its type was checked against `answer` where it is made.
        return c.json(done as never, 200);
      },
    );
  }
}
