/** The two common ways in which a command uses an endpoint: one call whose answer it prints, and a call for each page of a list. */
import type { AdminRow } from '../admin/admin-row.ts';
import { pagesOf } from '../base/pages.ts';
import type { Cli, CliRow } from './cli-row.ts';
import type { Input } from './input.ts';

export interface OneCallCommand<Args, Answer>
  extends Pick<CliRow, 'name' | 'details' | 'args' | 'options' | 'examples'> {
  /** Default: the summary of the endpoint. */
  readonly summary?: string;
  readonly request: (input: Input) => Args;
  /** The output for people. With `--json`, the command prints the answer itself. */
  readonly text: (answer: Answer, input: Input) => string;
}

/** Declares a command that calls one endpoint and prints its answer. It has the permission of that endpoint. */
export function commandFor<Args, Answer>(
  endpoint: AdminRow<Args, Answer>,
  { request, text, ...help }: OneCallCommand<NoInfer<Args>, NoInfer<Answer>>,
): CliRow {
  return {
    summary: endpoint.summary,
    ...help,
    permission: endpoint.permission,
    needs: 'node',
    async run(cli, input) {
      const answer = await cli.node.call(endpoint, request(input));
      await cli.print(answer, () => text(answer, input));
    },
  };
}

/** Yields the answers of an endpoint that takes `after` and returns `next`, from the first page to the last. */
export function pages<Args extends { readonly after?: unknown }, Page extends { readonly next: unknown }>(
  cli: Pick<Cli, 'node'>,
  endpoint: AdminRow<Args, Page>,
  args: NoInfer<Omit<Args, 'after'>>,
): AsyncGenerator<Page, void, undefined> {
  return pagesOf((after: unknown) => cli.node.call(endpoint, { ...args, after } as Args));
}
