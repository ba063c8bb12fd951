/** Requests to the node that served the page. Every failure is thrown as an `ApiError`. */
import type { ErrorData } from '../../runtime/base/errors.ts';

export class ApiError extends Error {
  readonly code: string;
  readonly fix: string | undefined;
  /** 0 if the node did not respond. */
  readonly status: number;

  constructor({ code, text, fix }: Omit<ErrorData, 'transient'>, status: number) {
    // The server appends the fix to the text, and the pages show the two separately.
    super(fix === undefined ? text : text.replace(` Fix: ${fix}`, ''));
    this.code = code;
    this.fix = fix;
    this.status = status;
  }
}

/** The link between requests and the current session. `sign-in/gate.ts` sets it. */
export interface Credentials {
  readonly headers: Readonly<Record<string, string>>;
  /** Handles a refusal that concerns the session. Returns true if the request should be sent again. */
  recover(error: ApiError): Promise<boolean>;
}

let credentials: Credentials | null = null;

/** Without recent input a request is a poll, which must not keep an unattended session alive. */
const idleAfterMs = 60_000;
let lastInputMs = performance.now();
for (const name of ['pointerdown', 'keydown', 'wheel']) {
  addEventListener(name, () => (lastInputMs = performance.now()), { capture: true, passive: true });
}

export function setCredentials(next: Credentials | null): void {
  credentials = next;
}

/** Calls an admin endpoint. */
export function admin<Answer>(endpoint: string, args: object = {}): Promise<Answer> {
  return request<Answer>('POST', `/admin/v1/${endpoint}`, args);
}

/** Sends JSON and returns the JSON of the response, or null if the response is empty. */
export async function request<Answer>(method: string, path: string, body?: object): Promise<Answer> {
  const text = await (await send(method, path, body)).text();
  return (text === '' ? null : JSON.parse(text)) as Answer;
}

/** Like `request`, for responses that are not JSON. */
export async function send(method: string, path: string, body?: object): Promise<Response> {
  const headers = new Headers(credentials?.headers);
  if (body !== undefined) headers.set('content-type', 'application/json');
  if (performance.now() - lastInputMs > idleAfterMs) headers.set('x-background', '1');
  const response = await fetch(path, { method, headers, body: body === undefined ? null : JSON.stringify(body) }).catch(
    () => {
      const fix = 'check your connection, or open this page on another node.';
      throw new ApiError({ code: 'unreachable', text: 'The server did not respond.', fix }, 0);
    },
  );
  if (response.ok) return response;
  const error = await errorOf(response);
  if (await credentials?.recover(error)) return send(method, path, body);
  throw error;
}

async function errorOf(response: Response): Promise<ApiError> {
  // A proxy in front of the node may respond with HTML.
  const data = (await response.json().catch(() => ({}))) as Partial<ErrorData> & { readonly detail?: string };
  const text = data.text ?? data.detail ?? `The server responded with status ${response.status}.`;
  return new ApiError({ ...data, code: data.code ?? 'httpError', text }, response.status);
}
