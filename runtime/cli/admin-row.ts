/**
 * One endpoint of the admin API, with the permission that it needs.
 *
 * The same object serves both ends: the node runs it, and the command line takes the types of a call from it. Endpoints are declared in
 * `actors/admin/` and `cluster/admin/endpoints.ts`, and served by `actors/edge/http/admin-api.ts`.
 */
import type { ZodType, input as InputOf, output as OutputOf } from 'zod';
import type { Principal } from '../actor/actor.ts';
import type { Clock } from '../base/clock.ts';
import type { Random } from '../base/random.ts';
import type { CoreApi } from '../threads/core-api.ts';
import { badArguments } from './codes.ts';

/** noun.right: a role will be a list of these. `run` is for what happens on the machine itself. */
export type Permission = `${string}.${'read' | 'write' | 'run'}`;

/** What every endpoint may use. A subsystem can extend it. Endpoints get nothing else, so tests can fake each part. */
export interface EndpointContext {
  readonly core: CoreApi;
  readonly principal: Principal;
  readonly clock: Clock;
  readonly random: Random;
}

/** `upload`: the request carries raw bytes. `download`: the answer is raw bytes, an `AsyncIterable<Uint8Array>`. */
export type Transfer = 'json' | 'upload' | 'download';

export interface AdminRow<Input = unknown, Answer = unknown, Context extends EndpointContext = EndpointContext> {
  /** Words joined by dashes, e.g. `account-add`: the last part of the URL. */
  readonly name: string;
  readonly permission: Permission;
  readonly summary: string;
  readonly transfer: Transfer;
  /** For the compiler only. */
  readonly input?: Input;
  /**
   * Checks the arguments, then does it.
   * @throws {OperationError} `badArguments`, or what the row refuses with
   */
  handle(context: Context, args: unknown, upload: Uint8Array): Promise<Answer>;
}

export interface EndpointDefinition<Schema extends ZodType, Answer, Context> {
  readonly name: string;
  readonly permission: Permission;
  readonly summary: string;
  readonly transfer?: Transfer;
  readonly args: Schema;
  run(context: Context, args: OutputOf<Schema>, upload: Uint8Array): Promise<Answer>;
}

export function adminRow<Schema extends ZodType, Answer, Context extends EndpointContext = EndpointContext>(
  definition: EndpointDefinition<Schema, Answer, Context>,
): AdminRow<InputOf<Schema>, Answer, Context> {
  const { name, permission, summary, transfer = 'json', args: schema } = definition;
  return {
    name,
    permission,
    summary,
    transfer,
    // `async`, so that a refusal of the arguments is a rejection like any other.
    async handle(context, args, upload) {
      const parsed = schema.safeParse(args);
      if (!parsed.success) {
        const [issue] = parsed.error.issues;
        const where = issue === undefined || issue.path.length === 0 ? '' : `${issue.path.join('.')}: `;
        throw badArguments(name.replaceAll('-', ' '), `${where}${issue?.message ?? 'arguments are missing'}`);
      }
      return await definition.run(context, parsed.data, upload);
    },
  };
}
