/**
 * The autoconfig document (`/mail/config-v1.1.xml`) for Thunderbird and compatible clients.
 *
 * Format: https://www.bucksch.org/1/projects/thunderbird/autoconfiguration/config-file-format.html
 */
import type { ClientService } from '../../../base/config/client-services.ts';
import { element, xml } from './xml.ts';

export function autoconfigXml(domain: string, services: readonly ClientService[]): string {
  const incoming = services.filter(({ protocol }) => protocol !== 'submission');
  const outgoing = services.filter(({ protocol }) => protocol === 'submission');
  const provider = element('emailProvider', { id: domain }, [
    element('domain', {}, domain),
    element('displayName', {}, domain),
    element('displayShortName', {}, domain),
    ...incoming.map((service) => server('incomingServer', service.protocol, service)),
    ...outgoing.map((service) => server('outgoingServer', 'smtp', service)),
  ]);
  return xml(element('clientConfig', { version: '1.1' }, [provider]));
}

const server = (name: string, type: string, { host, port, tls }: ClientService): string =>
  element(name, { type }, [
    element('hostname', {}, host),
    element('port', {}, String(port)),
    element('socketType', {}, tls === 'implicit' ? 'SSL' : 'STARTTLS'),
    // The program puts in what it was given: so nobody's address has to be known here.
    element('username', {}, '%EMAILADDRESS%'),
    // Over TLS: RFC 4616.
    element('authentication', {}, 'password-cleartext'),
  ]);
