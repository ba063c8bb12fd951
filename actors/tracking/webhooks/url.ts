/** The checks of a webhook URL that need no network. `http-post.ts` checks the resolved address at every connection. */
import { isIP } from 'node:net';
import { hostOf } from '../../../runtime/http/proxy.ts';
import { isPublicAddress } from '../../../runtime/http/public-address.ts';
import { badWebhookUrl, privateWebhookUrl } from './codes.ts';
import type { Destination } from './protocol.ts';

const urlCharactersMax = 2_000;

/** Returns the destination with its URL normalised. @throws {OperationError} `badWebhookUrl`, `privateWebhookUrl` */
export function checkedDestination(destination: Destination): Destination {
  if (destination.url.length > urlCharactersMax) throw badWebhookUrl(`is longer than ${urlCharactersMax} characters`);
  const url = URL.parse(destination.url);
  if (url === null || !['http:', 'https:'].includes(url.protocol)) throw badWebhookUrl('is not an http or https URL');
  if (url.port === '0') throw badWebhookUrl('has the port 0');
  try {
    decodeURIComponent(`${url.username}:${url.password}`);
  } catch {
    throw badWebhookUrl('has a percent sign in its user name or password, which must be written as %25');
  }
  const host = hostOf(url);
  const isPrivate = isIP(host) === 0 ? /(?:^|\.)localhost\.?$/.test(host) : !isPublicAddress(host);
  if (isPrivate && !destination.allowsPrivate) throw privateWebhookUrl(host);
  url.hash = '';
  return { ...destination, url: url.href };
}
