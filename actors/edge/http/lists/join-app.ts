/**
 * Serves the public page on which anyone can join a mailing list that allows it.
 *
 * A request only sends a link to the address, and stores nothing. It never reads the members, and its answer is the same whether a
 * message was sent or not. The link shows a form, because scanners fetch every URL in a message.
 */
import { type Context, Hono } from 'hono';
import { bodyLimit } from 'hono/body-limit';
import { html } from 'hono/html';
import type { ReportBug } from '../../../../runtime/admin/admin-call.ts';
import { clientOf } from '../../../../runtime/base/client-network.ts';
import type { Clock } from '../../../../runtime/base/clock.ts';
import { dayMs } from '../../../../runtime/base/durations.ts';
import { OperationError } from '../../../../runtime/base/errors.ts';
import { LruCache } from '../../../../runtime/base/lru-cache.ts';
import type { Logger } from '../../../../runtime/observe/logger.ts';
import { type JoinContext, Joining, linkDays } from '../../../delivery/lists/joining.ts';
import type { Group } from '../../../directory/group/protocol.ts';
import { type Address, isHostable, parseAddress } from '../../../mail/address.ts';
import type { HttpEnv } from '../http-app.ts';
import { type PageText, plainPage } from '../unsubscribe-app.ts';

export interface JoinAppContext extends JoinContext {
  readonly bug: ReportBug;
  readonly log: Pick<Logger, 'info'>;
}

const hourMs = 3_600_000;
const formBytesMax = 2_048;

const pages = {
  unknown: {
    status: 404,
    title: 'No such list',
    text: 'There is no mailing list at this address that is open to join.',
  },
  badAddress: { status: 400, title: 'This is not an email address', text: 'Enter an address such as ann@example.org.' },
  limited: { status: 429, title: 'Too many requests', text: 'Please try again in an hour.' },
  asked: {
    status: 200,
    title: 'Check your mail',
    text: `If this address can join, it gets a message with a link. Open the link within ${linkDays} days.`,
  },
  invalid: {
    status: 404,
    title: 'This link is not valid',
    text: 'It may have expired. Check that you have copied all of it, or ask to join again.',
  },
  failed: { status: 503, title: 'Please try again later', text: 'The service is temporarily unavailable.' },
} as const satisfies Record<string, PageText>;

const addressForm = html`<form method="post">
<label>Your email address <input name="address" type="email" autocomplete="email" required></label>
<button>Join</button>
</form>`;

export function joinApp(context: JoinAppContext): Hono<HttpEnv> {
  const { clock, bug, log } = context;
  const joining = new Joining(context);
  const admitsClient = limit(clock, 10, hourMs);
  const admitsAddress = limit(clock, 3, dayMs);
  const admitsList = limit(clock, 200, hourMs);
  const listOf = async (c: Context): Promise<Group | null> => {
    const address = addressOrNull(c.req.param('list'));
    return address === null ? null : await joining.openList(address);
  };
  const linkOf = async (c: Context): Promise<{ list: Group; member: string } | null> => {
    const list = await listOf(c);
    const member = list === null ? null : await joining.memberIn(list, c.req.param('token') ?? '');
    return list === null || member === null ? null : { list, member };
  };
  const titled = (list: Group, text: string): PageText => ({
    status: 200,
    title: `Join ${list.name || list.address}`,
    text,
  });
  return new Hono<HttpEnv>()
    .onError((error, c) => {
      if (!(error instanceof OperationError)) bug('failed to serve the page of a mailing list', error);
      c.header('retry-after', '60');
      return plainPage(c, pages.failed);
    })
    .get('/lists/:list', async (c) => {
      const list = await listOf(c);
      if (list === null) return plainPage(c, pages.unknown);
      return plainPage(c, titled(list, list.description || `Receive the mail to ${list.address}.`), addressForm);
    })
    .post(
      '/lists/:list',
      bodyLimit({ maxSize: formBytesMax, onError: (c) => plainPage(c, pages.badAddress, addressForm) }),
      async (c) => {
        const list = await listOf(c);
        if (list === null) return plainPage(c, pages.unknown);
        const given = new URLSearchParams(await c.req.text()).get('address')?.trim() ?? '';
        const address = addressOrNull(given);
        if (address === null) return plainPage(c, pages.badAddress, addressForm);
        if (!admitsClient(clientOf(c.env.client.address)) || !admitsList(list.id)) {
          c.header('retry-after', '3600');
          return plainPage(c, pages.limited);
        }
        // Details and dots would give one mailbox any number of names.
        if (admitsAddress(`${address.local.replace(/\+.*|\./g, '')}@${address.domain}`))
          await joining.invite(list, given);
        return plainPage(c, pages.asked);
      },
    )
    .get('/lists/:list/:token', async (c) => {
      const link = await linkOf(c);
      if (link === null) return plainPage(c, pages.invalid);
      const form = html`<form method="post"><button>Join</button></form>`;
      return plainPage(c, titled(link.list, `Receive the mail to ${link.list.address} at ${link.member}?`), form);
    })
    .post('/lists/:list/:token', async (c) => {
      const link = await linkOf(c);
      if (link === null) return plainPage(c, pages.invalid);
      const { list, member } = link;
      if (await joining.join(list, member))
        log.info({ list: list.address, member, client: c.env.client.address }, 'joined a mailing list');
      return plainPage(c, {
        status: 200,
        title: 'You have joined',
        text: `You will receive the mail to ${list.address}.`,
      });
    });
}

function addressOrNull(text = ''): Address | null {
  try {
    const address = parseAddress(text);
    return isHostable(address) ? address : null;
  } catch (error) {
    if (error instanceof OperationError) return null;
    throw error;
  }
}

/** Returns a function that counts a request on this node, and tells whether its key is within the limit. */
function limit(clock: Clock, countMax: number, windowMs: number): (key: string) => boolean {
  const windows = new LruCache<string, { count: number; readonly untilMs: number }>(10_000);
  return (key) => {
    const nowMs = clock.monotonicMs();
    const known = windows.get(key);
    const window = known !== undefined && nowMs < known.untilMs ? known : { count: 0, untilMs: nowMs + windowMs };
    windows.set(key, window);
    return ++window.count <= countMax;
  };
}
