import type { Address } from '../data/types.ts';

export const suggestAddresses = (_text: string): Promise<Address[]> => Promise.resolve([]);
export function warmContacts(): void {}
