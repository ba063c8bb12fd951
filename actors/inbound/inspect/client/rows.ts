/** The rows of the client checks in the inspector table. */
import type { InspectorRow } from '../inspector-row.ts';

export const allowedClientsRow: InspectorRow = {
  isOn: (setting) => setting('inbound.allowClients') !== '',
  load: async ({ setting }) => (await import('./allow-lists.ts')).allowedClients(setting),
};

/** Must come after sender authentication. */
export const allowedSendersRow: InspectorRow = {
  isOn: (setting) => setting('inbound.allowSenders') !== '',
  load: async ({ setting }) => (await import('./allow-lists.ts')).allowedSenders(setting),
};

export const rateLimitsRow: InspectorRow = {
  isOn: (setting) =>
    ['connections', 'messages', 'unknownRecipients'].some((name) => setting(`inbound.${name}PerMinuteMax`) !== '0'),
  load: async (context) => (await import('./rate-limits.ts')).rateLimitInspector(context),
};

export const dnsblRow: InspectorRow = {
  isOn: (setting) => setting('spam.dnsbl') !== '',
  load: async (context) => (await import('./dnsbl.ts')).dnsblInspector(context),
};
