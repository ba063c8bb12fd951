import type { Message } from '../data/types.ts';

export const blockSender = (_address: string): Promise<boolean> => Promise.resolve(false);
export const filterHref = (_message: Message): string => '/account/filters';
