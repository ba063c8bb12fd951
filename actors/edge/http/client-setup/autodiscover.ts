/**
 * The Autodiscover response for Outlook, which posts an address to `/autodiscover/autodiscover.xml`.
 *
 * Format: [MS-OXDSCLI] §2.2.3 (request), §2.2.4 (response).
 */
import type { ClientService } from '../../../base/config/client-services.ts';
import { element, textOf, xml } from './xml.ts';

const namespace = 'http://schemas.microsoft.com/exchange/autodiscover/responseschema/2006';
const outlook = 'http://schemas.microsoft.com/exchange/autodiscover/outlook/responseschema/2006a';
const types: Readonly<Record<ClientService['protocol'], string>> = { imap: 'IMAP', pop3: 'POP3', submission: 'SMTP' };

/** Null when there is none in the request. */
export const addressAsked = (request: string): string | null => textOf(request, 'EMailAddress');

export function autodiscoverXml(address: string, services: readonly ClientService[]): string {
  const account = element('Account', {}, [
    element('AccountType', {}, 'email'),
    element('Action', {}, 'settings'),
    // One of a type: the program takes the first, and may stumble over a second.
    ...onePerType(services).map((service) => protocol(address, service)),
  ]);
  const response = element('Response', { xmlns: outlook }, [account]);
  return xml(element('Autodiscover', { xmlns: namespace }, [response]));
}

const onePerType = (services: readonly ClientService[]): readonly ClientService[] =>
  services.filter(({ protocol }, at) => services.findIndex((one) => one.protocol === protocol) === at);

const protocol = (address: string, { protocol: type, host, port, tls }: ClientService): string =>
  element('Protocol', {}, [
    element('Type', {}, types[type]),
    element('Server', {}, host),
    element('Port', {}, String(port)),
    element('DomainRequired', {}, 'off'),
    element('LoginName', {}, address),
    element('SPA', {}, 'off'),
    element('SSL', {}, tls === 'implicit' ? 'on' : 'off'),
    element('Encryption', {}, tls === 'implicit' ? 'SSL' : 'TLS'),
    element('AuthRequired', {}, 'on'),
  ]);
