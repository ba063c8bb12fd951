/** Mounts the self-service API. Its code is loaded at the first request. */
import { Hono } from 'hono';
import type { HttpEnv } from '../http-app.ts';
import type { SelfServiceOptions, selfServiceHandler } from './app.ts';

export function selfServiceRoutes(options: SelfServiceOptions): Hono<HttpEnv> {
  let handle: ReturnType<typeof selfServiceHandler> | undefined;
  return new Hono<HttpEnv>().post('/account/api/:name', async (c) => {
    const code = await import('./app.ts');
    handle ??= code.selfServiceHandler(options);
    return await handle(c);
  });
}
